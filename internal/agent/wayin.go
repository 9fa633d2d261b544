package agent

import (
	"context"
	"errors"
	"fmt"
	"time"

	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/election"
	"pgsqlms/internal/ocf"
	"pgsqlms/internal/pg"
	"pgsqlms/internal/shell"
)

// The agent's own way in is not PostgreSQL's health. Somebody may remove its socket, mistype
// pghost, ask for a password, drop a role: clients notice nothing, and must not. So an instance that
// runs and cannot be asked keeps its role, by what needs no answer from it, and the administrator is told
// while all is well, as a later start or promotion has less to go by.

// degradedSince is the feature set of Pacemaker 2.0.5, the first to take the degraded results
// of a monitor for good ones.
var degradedSince = []int{3, 6, 1}

func isDegraded(code ocf.ExitCode) bool { return code == ocf.Degraded || code == ocf.DegradedPromoted }

// degrade shows what is the matter with an instance that does what it should: with the monitor's
// result, where Pacemaker takes that without a recovery, and in the node's status. why is left
// out of any result but the two of an instance that runs.
//
// One monitor alone says so for each trouble. Pacemaker keeps showing its reason until a cleanup. If the last result
// were degraded when another node becomes the coordinator, that one would wait in vain for the monitor to be
// cancelled, and the promotion after it would come a minute late.
func (ns *statusReporter) degrade(code ocf.ExitCode, why *ocf.Error) (ocf.ExitCode, error) {
	if !ns.req.Recurring() || !atLeast(ns.req.FeatureSet(), degradedSince) || ns.state.get().Degraded == why.Name {
		return code, nil
	}
	switch code {
	case ocf.Success:
		why.Code = ocf.Degraded
	case ocf.RunningPromoted:
		why.Code = ocf.DegradedPromoted
	default:
		return code, nil
	}
	ns.state.update(func(m *nodestatusState) { m.Degraded = why.Name })
	return refuse(why)
}

// resetDegraded lets the next trouble be shown by a monitor's result, also if it is the same as the last one.
func (ns *statusReporter) resetDegraded() {
	ns.state.update(func(m *nodestatusState) { m.Degraded = "" })
}

// monitorAtActualAddress is a monitor's result for an instance that does not listen where pghost and pgport say,
// and was asked where it does.
func (a *agent) monitorAtActualAddress(ctx context.Context, status pg.Status) (ocf.ExitCode, error) {
	why := reasonElsewhere.With(where(status.Detour.Host, status.Detour.Port), a.conf.where())
	why.Help = a.judge.addressAdvice(*status.Detour)
	a.status.setWarning(ocf.Explain(why))
	code, err := a.report(ctx, status)
	if err != nil {
		return code, err
	}
	a.status.showText(ctx, "")
	return a.status.degrade(code, why)
}

// addressAdvice are the commands that set the parameters to where PostgreSQL listens.
func (jd *monitorJudge) addressAdvice(d pg.Detour) string {
	set := func(name string, value any) string {
		return fmt.Sprintf("crm_resource -r %s -p %s -v %v", shell.Word(jd.req.Instance), shell.Word(name), shell.Word(fmt.Sprint(value)))
	}
	switch {
	case d.Port == jd.conf.Port:
		return set("pghost", d.Host)
	case d.Host == jd.conf.Host:
		return set("pgport", d.Port)
	}
	return set("pghost", d.Host) + "; " + set("pgport", d.Port)
}

// refusedFor is how long an instance may have no connection to spare, or another reason that passes,
// before that is shown.
var refusedFor = settled

// isRefusedForGood says whether the agent is kept out for good, as far as it can tell. What passes by itself has to
// last; of a server that does not answer in time, misses.go and judge.go are to say what becomes.
func (jd *monitorJudge) isRefusedForGood(asked error) bool {
	switch {
	case pg.IsTimeout(asked), pg.IsStartingUp(asked):
		return false
	case pg.IsRefused(asked), !pg.IsPassing(asked):
		return true
	}
	jd.state.update(func(m *judgeState) { m.Refused++ })
	return jd.state.get().Refused >= jd.req.monitorsFor(refusedFor)
}

// monitorRefused is a recurring monitor's result for an instance that keeps the agent out, and whose role is known
// from elsewhere. It goes on to be one that others can succeed, and that can succeed others.
func (a *agent) monitorRefused(ctx context.Context, s observation, code ocf.ExitCode) (ocf.ExitCode, error) {
	if code == ocf.Success {
		if err := a.receiver.refuseHalted(ctx); err != nil {
			return refuse(err)
		}
	}
	why := a.judge.refusalReason(s)
	a.status.setWarning(ocf.Explain(why))
	wait, cancel := context.WithTimeout(ctx, standbyQueryTimeout)
	defer cancel()
	if code == ocf.RunningPromoted {
		a.scores.keepOwn(wait)
	} else {
		a.standby.monitorRefused(wait)
	}
	a.status.showText(ctx, "")
	return a.status.degrade(code, why)
}

// refusalReason is what was found, and what mends it.
func (jd *monitorJudge) refusalReason(s observation) *ocf.Error {
	if pg.IsRefused(s.asked) || pg.IsOtherInstance(s.asked) {
		return reasonUnreachable.With(s.processes.Postmaster, jd.conf.where())
	}
	why := reasonKeptOut.Because(pg.Said(s.asked))
	switch {
	case pg.IsTooManyConnections(s.asked):
		why.Help = fmt.Sprintf("end sessions that are not needed, or raise max_connections; a limit of the role alone: ALTER ROLE %s CONNECTION LIMIT -1", jd.conf.user.Name)
	case pg.IsAuth(s.asked):
		why.Help = fmt.Sprintf("put \"local all %s peer\" first into pg_hba.conf on every node; then, there: su %s -c %s",
			jd.conf.user.Name, shell.Word(jd.conf.user.Name), shell.Word(shell.Line(jd.conf.BinDir+"/pg_ctl", "-D", jd.conf.PGData, "reload")))
	}
	return why
}

// keepOwn leaves the promotion scores as they are, of which the instance cannot say whether they
// still hold: whoever is promoted next has to win an election. A primary without a
// score of its own would be demoted.
func (sc *scoreKeeper) keepOwn(ctx context.Context) {
	m := sc.last()
	if !sc.req.RolePromoted() || system.Within(sc.host, m.Verified, verifyInterval) {
		return
	}
	self, err := sc.req.nodeName(ctx)
	if err == nil {
		m.Nodes, err = sc.crm.Members(ctx)
	}
	if err == nil {
		m.Scores, err = sc.read(ctx, m.Nodes)
	}
	if err == nil {
		err = sc.write(ctx, m.Scores, map[string]int{self: election.ScorePrimary})
	}
	if err != nil {
		sc.log.Warnf("the promotion scores could not be brought up to date: %v", err)
		return
	}
	m.Verified, m.Scores[self] = sc.host.Now(), election.ScorePrimary
	sc.state.update(func(r *scoreState) { *r = m })
}

// monitorRefused is watch for a standby that cannot say whether it streams: where no node has a
// promotion score, it votes.
func (sb *standbyMonitor) monitorRefused(ctx context.Context) {
	result, err := sb.voter.nominate(ctx, occasion{patient: sb.isPatient(), verifyScores: sb.scoresDue()})
	waiting := result.waiting
	if err != nil {
		sb.log.Warnf("it is not known whether a node should be promoted: %v", err)
		return
	}
	sb.state.update(func(m *standbyState) {
		if m.NoPrimaryCount++; waiting.text == "" {
			m.NoPrimaryCount = 0
		}
	})
	if sb.state.get().NoPrimaryCount >= sb.req.monitorsFor(settled) {
		sb.status.show(ctx, waiting)
	}
}

// entryWait is how long a start insists on an answer by SQL, where every connection is taken.
const entryWait = roleWait

// statusOrRole asks the instance that runs for its state, and where it lets nobody in, pg_control for
// its role: a start is not refused for that.
func (srv *serverControl) statusOrRole(ctx context.Context) (pg.Status, error) {
	var status pg.Status
	err := srv.retryBriefly(ctx, func(ctx context.Context) (err error) { status, err = srv.status(ctx); return err })
	if err == nil || pg.IsTimeout(err) || pg.IsStartingUp(err) {
		return status, err
	}
	standby, unseen := srv.db.StandbyUnasked(ctx)
	if unseen != nil {
		return pg.Status{}, errors.Join(err, unseen)
	}
	srv.log.Warnf("PostgreSQL runs and refuses the agent's connection, its role is taken from pg_control: %v", err)
	return pg.Status{InRecovery: standby}, nil
}

// isPromoting asks the instance whether it has been told to promote, and finds that out without SQL where it lets nobody in.
func (srv *serverControl) isPromoting(ctx context.Context) (promoting bool, err error) {
	err = srv.retryBriefly(ctx, func(ctx context.Context) (err error) { promoting, err = srv.db.Promoting(ctx); return err })
	if err == nil || pg.IsTimeout(err) || pg.IsStartingUp(err) {
		return promoting, err
	}
	return srv.db.PromotingUnasked()
}

// retryBriefly asks again while PostgreSQL starts up, and for entryWait while it has no connection to spare.
func (srv *serverControl) retryBriefly(ctx context.Context, ask func(context.Context) error) error {
	ctx, cancel := part(ctx, answerShare)
	defer cancel()
	began, starts := time.Now(), srv.startsUp()
	return askWhile(ctx, func(err error) bool {
		return starts(err) || pg.IsTooManyConnections(err) && time.Since(began) < entryWait
	}, func() error { return ask(ctx) })
}

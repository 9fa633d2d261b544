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
func (a *agent) degrade(code ocf.ExitCode, why *ocf.Error) (ocf.ExitCode, error) {
	if !a.req.Recurring() || !atLeast(a.req.FeatureSet(), degradedSince) || a.remembered().Degraded == why.Name {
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
	a.remember(func(m *memory) { m.Degraded = why.Name })
	return refuse(why)
}

// degradeAgain lets the next trouble be shown by a monitor's result, also if it is the same as the last one.
func (a *agent) degradeAgain() {
	a.remember(func(m *memory) { m.Degraded = "" })
}

// byDetour is a monitor's result for an instance that does not listen where pghost and pgport say,
// and was asked where it does.
func (a *agent) byDetour(ctx context.Context, status pg.Status) (ocf.ExitCode, error) {
	why := reasonElsewhere.With(where(status.Detour.Host, status.Detour.Port), a.conf.where())
	why.Help = a.rightAddress(*status.Detour)
	a.setWayIn(ocf.Explain(why))
	code, err := a.report(ctx, status)
	if err != nil {
		return code, err
	}
	a.trouble(ctx, "")
	return a.degrade(code, why)
}

// rightAddress are the commands that set the parameters to where PostgreSQL listens.
func (a *agent) rightAddress(d pg.Detour) string {
	set := func(name string, value any) string {
		return fmt.Sprintf("crm_resource -r %s -p %s -v %v", shell.Word(a.req.Instance), shell.Word(name), shell.Word(fmt.Sprint(value)))
	}
	switch {
	case d.Port == a.conf.Port:
		return set("pghost", d.Host)
	case d.Host == a.conf.Host:
		return set("pgport", d.Port)
	}
	return set("pghost", d.Host) + "; " + set("pgport", d.Port)
}

// refusedFor is how long an instance may have no connection to spare, or another reason that passes,
// before that is shown.
var refusedFor = settled

// keptOut says whether the agent is kept out for good, as far as it can tell. What passes by itself has to
// last; of a server that does not answer in time, misses.go and judge.go are to say what becomes.
func (a *agent) keptOut(asked error) bool {
	switch {
	case pg.IsTimeout(asked), pg.IsStartingUp(asked):
		return false
	case pg.IsRefused(asked), !pg.IsPassing(asked):
		return true
	}
	a.remember(func(m *memory) { m.Refused++ })
	return a.remembered().Refused >= a.looksFor(refusedFor)
}

// unasked is a recurring monitor's result for an instance that keeps the agent out, and whose role is known
// from elsewhere. It goes on to be one that others can succeed, and that can succeed others.
func (a *agent) unasked(ctx context.Context, s observation, code ocf.ExitCode) (ocf.ExitCode, error) {
	if code == ocf.Success {
		if err := a.refuseHalted(ctx); err != nil {
			return refuse(err)
		}
	}
	why := a.whyKeptOut(s)
	a.setWayIn(ocf.Explain(why))
	wait, cancel := context.WithTimeout(ctx, watchWait)
	defer cancel()
	if code == ocf.RunningPromoted {
		a.keepScore(wait)
	} else {
		a.standUnasked(wait)
	}
	a.trouble(ctx, "")
	return a.degrade(code, why)
}

// whyKeptOut is what was found, and what mends it.
func (a *agent) whyKeptOut(s observation) *ocf.Error {
	if pg.IsRefused(s.asked) || pg.IsOtherInstance(s.asked) {
		return reasonUnreachable.With(s.processes.Postmaster, a.conf.where())
	}
	why := reasonKeptOut.Because(pg.Said(s.asked))
	switch {
	case pg.IsTooManyConnections(s.asked):
		why.Help = fmt.Sprintf("end sessions that are not needed, or raise max_connections; a limit of the role alone: ALTER ROLE %s CONNECTION LIMIT -1", a.conf.user.Name)
	case pg.IsAuth(s.asked):
		why.Help = fmt.Sprintf("put \"local all %s peer\" first into pg_hba.conf on every node; then, there: su %s -c %s",
			a.conf.user.Name, shell.Word(a.conf.user.Name), shell.Word(shell.Line(a.conf.BinDir+"/pg_ctl", "-D", a.conf.PGData, "reload")))
	}
	return why
}

// keepScore leaves the promotion scores as they are, of which the instance cannot say whether they
// still hold: whoever is promoted next has to win an election. A primary without a
// score of its own would be demoted.
func (a *agent) keepScore(ctx context.Context) {
	m := a.lastScores()
	if !a.req.RolePromoted() || system.Within(a.host, m.Verified, verifyEvery) {
		return
	}
	self, err := a.nodeName(ctx)
	if err == nil {
		m.Nodes, err = a.crm.Members(ctx)
	}
	if err == nil {
		m.Scores, err = a.readScores(ctx, m.Nodes)
	}
	if err == nil {
		err = a.writeScores(ctx, m.Scores, map[string]int{self: election.ScorePrimary})
	}
	if err != nil {
		a.log.Warnf("the promotion scores could not be brought up to date: %v", err)
		return
	}
	m.Verified, m.Scores[self] = a.host.Now(), election.ScorePrimary
	a.remember(func(r *memory) { r.scoreState = m })
}

// standUnasked is watch for a standby that cannot say whether it streams: where no node has a
// promotion score, it votes.
func (a *agent) standUnasked(ctx context.Context) {
	result, err := a.nominate(ctx, occasion{patient: a.isPatient(), verifyScores: a.scoresDue()})
	waiting := result.waiting
	if err != nil {
		a.log.Warnf("it is not known whether a node should be promoted: %v", err)
		return
	}
	a.remember(func(m *memory) {
		if m.NoPrimaryCount++; waiting.text == "" {
			m.NoPrimaryCount = 0
		}
	})
	if a.remembered().NoPrimaryCount >= a.looksFor(settled) {
		a.show(ctx, waiting)
	}
}

// entryWait is how long a start insists on an answer by SQL, where every connection is taken.
const entryWait = roleWait

// lookAnyway asks the instance that runs for its state, and where it lets nobody in, pg_control for
// its role: a start is not refused for that.
func (a *agent) lookAnyway(ctx context.Context) (pg.Status, error) {
	var status pg.Status
	err := a.enter(ctx, func(ctx context.Context) (err error) { status, err = a.ask(ctx); return err })
	if err == nil || pg.IsTimeout(err) || pg.IsStartingUp(err) {
		return status, err
	}
	standby, unseen := a.db.StandbyUnasked(ctx)
	if unseen != nil {
		return pg.Status{}, errors.Join(err, unseen)
	}
	a.log.Warnf("PostgreSQL runs and refuses the agent's connection, its role is taken from pg_control: %v", err)
	return pg.Status{InRecovery: standby}, nil
}

// promotingAnyway asks the instance whether it has been told to promote, and finds that out without SQL where it lets nobody in.
func (a *agent) promotingAnyway(ctx context.Context) (promoting bool, err error) {
	err = a.enter(ctx, func(ctx context.Context) (err error) { promoting, err = a.db.Promoting(ctx); return err })
	if err == nil || pg.IsTimeout(err) || pg.IsStartingUp(err) {
		return promoting, err
	}
	return a.db.PromotingUnasked()
}

// enter asks again while PostgreSQL starts up, and for entryWait while it has no connection to spare.
func (a *agent) enter(ctx context.Context, ask func(context.Context) error) error {
	ctx, cancel := part(ctx, lookPart)
	defer cancel()
	began, starts := time.Now(), a.startsUp()
	return askWhile(ctx, func(err error) bool {
		return starts(err) || pg.IsTooManyConnections(err) && time.Since(began) < entryWait
	}, func() error { return ask(ctx) })
}

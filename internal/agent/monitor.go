package agent

import (
	"context"
	"errors"
	"time"

	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/ocf"
	"pgsqlms/internal/pg"
)

// monitor tells the truth about the instance. While PostgreSQL answers, that costs
// one connection and no other process, unless a promotion score has changed.
func (a *agent) monitor(ctx context.Context) (ocf.ExitCode, error) {
	if !a.req.Recurring() {
		a.resetPublished()
		a.divergence.resumeRepair(ctx)
		a.status.resetDegraded()
	}
	warnOf(a.log, a.conf.ignored, a.conf.problems)
	if _, remain := a.storage.killedRemain(); remain {
		return ocf.NotRunning, nil
	}
	a.receiver.releaseForgotten(ctx)
	status, err := a.server.awaitStatus(ctx)
	if err != nil {
		found, back, unknown := a.server.findProcesses(ctx)
		if unknown != nil {
			return refuse(reasonAsk.Because(unknown, a.conf.DataDir))
		}
		if back {
			status, err = a.server.awaitStatus(ctx)
		}
		if err != nil {
			if hung := a.storage.judgeByProcesses(ctx, err, found); hung != nil {
				return refuse(hung)
			}
			code, err := a.monitorNoAnswer(ctx, err, found)
			if code == ocf.NotRunning && a.req.Probe() {
				a.ballots.publishOfflineLSN(ctx)
			}
			return code, err
		}
	}
	return a.monitorUp(ctx, status)
}

// monitorUp is for an instance that has answered.
func (a *agent) monitorUp(ctx context.Context, status pg.Status) (ocf.ExitCode, error) {
	a.judge.noteAnswer()
	if err := a.storage.judgeByStatus(ctx, status); err != nil {
		return refuse(err)
	}
	if a.req.Recurring() {
		a.claim.ensureWatcher(ctx)
		a.storeJournalLater(ctx)
		a.crashes.countOnce(ctx)
		a.list.checkOverwritten(status)
	}
	if status.Detour != nil {
		return a.monitorAtActualAddress(ctx, status)
	}
	a.status.resetDegraded()
	a.status.setWarning(a.records.storeWarning())
	return a.report(ctx, status)
}

// report is a monitor's result for an instance that has answered.
func (a *agent) report(ctx context.Context, status pg.Status) (ocf.ExitCode, error) {
	if status.InRecovery {
		if going, err := a.promoter.stillPromoting(ctx); going || err != nil {
			return a.promoter.monitorResult(err)
		}
		return a.standby.monitor(ctx, status)
	}
	if err := a.primary.refuseSuperseded(ctx, status); err != nil {
		return refuse(err)
	}
	a.promoter.switchSegmentLate(ctx)
	if a.primary.leavesToNext() {
		return ocf.RunningPromoted, nil
	}
	began := time.Now()
	a.primary.refreshScores(ctx, status)
	if !a.req.RolePromoted() {
		return ocf.RunningPromoted, nil
	}
	a.list.noteContact()
	a.crashes.noteParameters()
	if time.Since(began) < monitorQueryTimeout && !a.storage.isStalled() { // otherwise the cluster or the storage does not answer
		a.status.showText(ctx, "")
		a.status.publishVersion(ctx)
		a.restarts.monitor(ctx)
		a.archive.monitor(ctx, status.Current.Timeline)
		a.slots.monitor(ctx, a.slots.ofPrimary(status))
	}
	return ocf.RunningPromoted, nil
}

const (

	// soon is how long another monitor may take to come, to have left to it what this one would do.
	soon = 2 * time.Second
)

// leavesToNext says whether a primary has just begun, and a monitor follows soon that does what costs programs. Until then
// what the promotion has written counts: the record of its beginning, and a score for this node. A list of standbys that the
// agent keeps cannot wait: clients may wait for a standby in it that is gone.
func (pm *primaryMonitor) leavesToNext() bool {
	return pm.req.RolePromoted() && pm.req.Interval <= soon && !pm.records.keepsList() &&
		system.Within(pm.host, pm.server.promotedAt(), newPrimaryRush)
}

// listenWait is what a postmaster that runs gets to listen, before it writes its status into
// postmaster.pid. A monitor may come into that moment when somebody restarts it.
const listenWait = 2 * time.Second

// awaitStatus asks PostgreSQL for its state, and asks again while it starts up or shuts
// down, as long as the action has time, or does not listen yet.
func (srv *serverControl) awaitStatus(ctx context.Context) (status pg.Status, err error) {
	ctx, cancel := part(ctx, answerShare)
	defer cancel()
	err = srv.retryWhileStarting(ctx, func() error {
		status, err = srv.status(ctx)
		return err
	})
	return status, err
}

// retryWhileStarting asks again while PostgreSQL starts up or shuts down, until ctx ends, or does
// not listen yet. At the end it says what it was waiting for.
func (srv *serverControl) retryWhileStarting(ctx context.Context, ask func() error) error {
	return askWhile(ctx, srv.startsUp(), ask)
}

// retryWhileFull is patiently for who needs an answer: it asks again as well while every
// connection slot is taken. Clients that connect as a superuser take those that are reserved
// for administration, too; in a moment one of them may have come to its end. A monitor does
// not: it has pg_control, and little time.
func (srv *serverControl) retryWhileFull(ctx context.Context, ask func() error) error {
	starts := srv.startsUp()
	return askWhile(ctx, func(err error) bool { return starts(err) || pg.IsTooManyConnections(err) }, ask)
}

func (srv *serverControl) startsUp() (passes func(error) bool) {
	began := time.Now()
	return func(err error) bool {
		return pg.IsStartingUp(err) && srv.state.get().Replays == "" || pg.IsRefused(err) && time.Since(began) < listenWait && srv.db.PostmasterStatus() == pg.StatusNone && srv.postmasterRuns()
	}
}

// askWhile asks again while what became of it passes by itself.
func askWhile(ctx context.Context, passes func(error) bool, ask func() error) error {
	var waiting error // said before the time was up
	err := poll(ctx, connectInterval, func() (bool, error) {
		err := ask()
		if err == nil || !passes(err) {
			return true, err
		}
		if !pg.IsRefused(err) {
			waiting = err
		}
		return false, nil
	})
	if waiting != nil && pg.IsTimeout(err) {
		err = waiting
	}
	return err
}

func (srv *serverControl) postmasterRuns() bool {
	processes, err := srv.db.Processes()
	return err == nil && processes.Postmaster != 0 && !processes.Stopped
}

func (srv *serverControl) status(ctx context.Context) (pg.Status, error) {
	conn, err := srv.db.Connect(ctx)
	if err != nil {
		return pg.Status{}, err
	}
	defer conn.Close()
	return conn.Status(ctx)
}

// missInterval is how long after one monitor that PostgreSQL does not answer the next one has
// waited for it: Pacemaker begins an interval when the monitor before has ended.
func (rq *request) missInterval() time.Duration {
	if rq.Interval <= 0 {
		return 0
	}
	return rq.Interval + rq.answerTimeout()
}

// answerTimeout is how long a monitor waits for PostgreSQL.
func (rq *request) answerTimeout() time.Duration {
	return time.Duration(answerShare * (1 - ocf.Margin) * float64(rq.Timeout))
}

// unanswered judges an instance that could not be asked, by its processes and its
// pg_control. found is findProcesses's: who looks anew and finds no server has not claimed its death.
func (a *agent) unanswered(ctx context.Context, s observation) (ocf.ExitCode, error) {
	if pg.IsStartingUp(s.asked) && s.runs() && a.server.replayAdvances(ctx, s.control.Segment) {
		return a.monitorReplaying(ctx, s)
	}
	if s.missed() {
		s.misses, s.enough = a.judge.countMiss(), hangs.in(a.req.missInterval())
	}
	v := judge(s)
	if v.err != nil && a.req.Recurring() && s.processes.Postmaster == 0 && a.claim.isReported() {
		a.log.Infof("the postmaster is gone, and Pacemaker has been told: %v", v.err)
		return s.roleBefore(), nil
	}
	return a.judged(ctx, s, v)
}

// judged is a monitor's result for a verdict that needed no answer from PostgreSQL.
func (a *agent) judged(ctx context.Context, s observation, v verdict) (ocf.ExitCode, error) {
	if v.err == nil && v.code == ocf.Success {
		if going, err := a.promoter.stillPromoting(ctx); going || err != nil {
			return a.promoter.monitorResult(err)
		}
	}
	if v.err == nil && a.req.Recurring() && s.processes.Postmaster != 0 && a.judge.isRefusedForGood(s.asked) {
		return a.monitorRefused(ctx, s, v.code)
	}
	if v.warning != "" {
		a.log.Warnf("%s", v.warning)
	}
	return v.code, v.err
}

// examine looks at everything that needs no answer from PostgreSQL.
func (jd *monitorJudge) examine(asked error, found pg.Processes) observation {
	s := observation{
		asked: asked, probe: jd.req.Probe() && jd.req.Node() != "",
		recurring: jd.req.Recurring(), promoted: jd.req.RolePromoted(),
		dataDir: jd.conf.DataDir, waited: jd.req.Timeout, processes: found,
	}
	s.obstacle = jd.validator.obstacle()
	if !nothingHere(s.obstacle) {
		s.control, s.controlErr = jd.control(s.processes.Postmaster != 0)
	}
	s.standby, s.standbyErr = jd.validator.standbySignal()
	s.backupLabel, _ = jd.db.BackupLabel() // without one, pg_control speaks
	return s
}

// obstacle is what may keep pg_control from being read.
func (va *configValidator) obstacle() error {
	if err := va.checkDataDir(); err != nil {
		return err
	}
	if err := va.checkBinaries(); err != nil {
		return err
	}
	_, err := va.version()
	return err
}

// nothingHere says that there are no data to look at, or no programs to do it with.
func nothingHere(obstacle error) bool {
	for _, missing := range []error{pg.ErrDataDirMissing, pg.ErrVersionMissing, pg.ErrBinary} {
		if errors.Is(obstacle, missing) {
			return true
		}
	}
	return false
}

// control reads pg_control. While PostgreSQL is up there is another way to learn its
// role; otherwise it gets what is left of the action's time.
func (jd *monitorJudge) control(up bool) (pg.ControlData, error) {
	wait := examineWait
	if !up {
		wait = max(wait, time.Until(jd.req.Deadline))
	}
	ctx, cancel := context.WithTimeout(context.Background(), wait)
	defer cancel()
	return jd.db.Control(ctx)
}

// examineWait is what pg_controldata, which reads one file of 8 kB, gets at least. It
// is below the tenth of the recommended 10 s that Deadline leaves.
const examineWait = 800 * time.Millisecond

// newPrimaryRush is the time in which the virtual IP of a new primary is started, and standbys connect to it. Clients wait
// for both.
const newPrimaryRush = time.Second

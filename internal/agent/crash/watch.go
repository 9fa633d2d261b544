package crash

import (
	"context"
	"errors"
	"io/fs"
	"strconv"
	"sync"
	"time"

	"pgsqlms/internal/agent/crash/claim"
	"pgsqlms/internal/agent/parallel"
	"pgsqlms/internal/agent/server"
	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/ocf"
	"pgsqlms/internal/past"
)

// Between two monitors nobody would notice that the postmaster has died. So a small process waits
// for its end, and tells Pacemaker at once. It is started by whoever finds that there is none; if it
// is killed, the next monitor starts another one, or finds the dead postmaster itself.

const (

	// recoveredAfter is how long after a report the recovery is taken for over.
	recoveredAfter = 15 * time.Second
)

// Watch is the watcher. Nothing bounds its wait but the postmaster's life.
func (cr *Handler) Watch(ctx context.Context) ocf.ExitCode {
	lock, err := cr.claim.BecomeWatcher()
	if err != nil {
		return ocf.Success // another one came first
	}
	defer lock.Close()
	var counting sync.WaitGroup
	defer counting.Wait()
	for {
		restarted, err := cr.watchOne(ctx, &counting)
		if err != nil {
			cr.log.Infof("the end of the postmaster is left to the monitors: %v", err)
		}
		if !restarted {
			return ocf.Success
		}
	}
}

// watchOne watches the postmaster that runs now, and says whether another one took its place.
func (cr *Handler) watchOne(ctx context.Context, counting *sync.WaitGroup) (restarted bool, err error) {
	postmaster, err := cr.db.Watch()
	if err != nil {
		return false, err
	}
	defer postmaster.Close()
	cr.host.ReleaseMemory() // it may wait for months
	if err := postmaster.Ended(ctx); err != nil {
		return false, err
	}
	died := cr.host.Now()
	counting.Wait() // else the death before would be counted into this one's report
	ctx, cancel := context.WithTimeout(ctx, claim.WatcherTimeout)
	defer cancel()
	restarted, err = cr.HandleDeath(ctx, postmaster)
	if restarted {
		crash := past.Crash{Node: cr.req.Node(), Time: died, Took: cr.host.Now().Sub(died)}
		counting.Go(func() { cr.countRestart(crash) })
	}
	return restarted, err
}

// HandleDeath takes the quickest way for a primary whose postmaster was killed, or tells Pacemaker. One that was shut down, by
// whomever, is left to the monitors: it may be back in a moment.
func (cr *Handler) HandleDeath(ctx context.Context, postmaster system.Watched) (restarted bool, err error) {
	killed, err := cr.db.LeftPidFile(postmaster.Pid())
	if err != nil || !killed {
		return false, err
	}
	claimErr := cr.claim.ClaimRestart()
	if errors.Is(claimErr, fs.ErrExist) {
		return false, nil
	}
	state, unmeant, err := cr.judgeDeath(ctx)
	if !unmeant {
		return false, errors.Join(err, cr.claim.Release())
	}
	if claimErr != nil {
		cr.log.Infof("the crashed PostgreSQL is left to Pacemaker: %v", claimErr)
	}
	instance, _ := state.On(cr.req.Instance, cr.req.Node())
	way := byPacemaker
	if claimErr == nil && state.Quorum && instance.Role == crm.RolePromoted {
		way = cr.quickestWay(ctx, state)
	}
	switch {
	case way == inPlace:
		return cr.restartOrReport(ctx)
	case cr.claim.IsTakenOver():
		return false, nil
	case way == byStandby:
		return false, cr.handOver(ctx, instance.Clone)
	}
	return false, cr.reportOrLeave(ctx, state)
}

// judgeDeath says whether Pacemaker takes the instance for running and is to act on it by a restart.
func (cr *Handler) judgeDeath(ctx context.Context) (state crm.State, unmeant bool, err error) {
	var cib crm.CIB
	var unread error
	var asked sync.WaitGroup
	asked.Go(func() { cib, unread = cr.crm.CIB(ctx) })
	state, err = cr.crm.State(ctx)
	asked.Wait()
	i, found := state.On(cr.req.Instance, cr.req.Node())
	if err = errors.Join(err, unread); err != nil || !found || !i.Managed || i.UnderWay() {
		return state, false, err
	}
	resource, _ := cib.Resource(cr.req.Instance)
	onFail := unusualOnFail(resource.Ops, i.Role)
	if onFail != "" {
		cr.log.Warnf("the postmaster of %s was killed: the next monitor reports it, since that has on-fail=%s", cr.conf.DataDir, onFail)
	}
	return state, onFail == "", nil
}

// restartOrReport tells Pacemaker only of a server that has not come back.
func (cr *Handler) restartOrReport(ctx context.Context) (restarted bool, err error) {
	restarted = cr.recoverInPlace(ctx)
	if cr.claim.IsTakenOver() {
		return false, nil
	}
	if restarted {
		cr.log.Warnf("the postmaster of %s was killed: PostgreSQL was started again where it was", cr.conf.DataDir)
		return true, cr.claim.Release()
	}
	if cr.server.PostmasterRuns() {
		return false, nil // the monitors see whether it makes progress
	}
	return false, cr.reportIfUnmeant(ctx)
}

// reportIfUnmeant is for a way that has failed. It may have taken long, and a person or Pacemaker may have acted meanwhile.
func (cr *Handler) reportIfUnmeant(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), claim.WatcherTimeout)
	defer cancel()
	state, unmeant, err := cr.judgeDeath(ctx)
	if !unmeant || cr.claim.IsTakenOver() {
		return err
	}
	return cr.reportOrLeave(ctx, state)
}

// reportOrLeave leaves a death to the next monitor if a report, counted twice, would reach migration-threshold one failure
// too soon. The instance would stay down, and no monitor would run to put the count right.
func (cr *Handler) reportOrLeave(ctx context.Context, s crm.State) error {
	left := s.FailuresLeft(cr.req.Instance, cr.req.Node())
	_, err := cr.host.Stat(cr.ReportedFile())
	uncorrected := err == nil // one of the failures counted may be none
	if left != 2 && (left != 1 || !uncorrected) {
		return cr.reportDeath(ctx)
	}
	cr.log.Warnf("the postmaster of %s was killed: the next monitor reports it, since migration-threshold is near", cr.conf.DataDir)
	cr.CorrectCount(ctx)
	return cr.claim.LeaveToMonitor()
}

// countPause comes before a restart in place is counted. Clients can write when a standby is connected again, and each
// change of the CIB has all nodes at work.
const countPause = time.Second

// countRestart has Pacemaker count a crash on which it need not act, and keeps it for history and explain.
func (cr *Handler) countRestart(crash past.Crash) {
	defer cr.log.ReleaseFile() // the watcher may wait for months
	time.Sleep(countPause)
	cr.countCrash(context.Background())
	err := cr.host.Note(past.RecentPath(cr.dir.Name(), cr.req.Instance), crash.Entry())
	if err = errors.Join(err, noteCrash(cr.crm, cr.req.Instance, crash)); err != nil {
		cr.log.Infof("history and explain may not know on every node that the postmaster was killed: %v", err)
	}
}

// noteCrash adds a crash to the attributes of all nodes, so that it is still known when its own node is gone.
func noteCrash(cluster Cluster, resource string, crash past.Crash) error {
	ctx, cancel := context.WithTimeout(context.Background(), claim.WatcherTimeout)
	defer cancel()
	name := crm.CrashesAttribute(resource)
	told, err := cluster.PrivateOfAll(ctx, name)
	if err != nil {
		return err
	}
	members, err := cluster.Members(ctx)
	if err != nil {
		return err
	}
	notes := past.CrashNotes(told, crash)
	return parallel.Each(members, func(node string) error { return cluster.SetPrivate(ctx, node, name, notes) })
}

func (cr *Handler) countCrash(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, claim.WatcherTimeout)
	defer cancel()
	cr.CorrectCount(ctx) // of a death just before, which could not be told from this one afterwards
	if err := cr.crm.CountFailure(ctx, cr.req.Node(), cr.req.Instance); err != nil {
		cr.log.Infof("Pacemaker does not count that the postmaster was killed: %v", err)
	}
}

// reportDeath tells Pacemaker.
func (cr *Handler) reportDeath(ctx context.Context) error {
	if err := ctx.Err(); err != nil {
		return err // a monitor would believe that Pacemaker has been told
	}
	if err := cr.claim.MarkReported(); err != nil {
		return err
	}
	cr.log.Warnf("the postmaster of %s was killed: Pacemaker is told", cr.conf.DataDir)
	cr.CorrectCount(ctx) // of a death just before, which would stay counted twice
	before, countErr := cr.crm.ReportedFailures(ctx, cr.req.Node(), cr.req.Instance)
	if err := cr.crm.ReportFailure(ctx, cr.req.Node(), cr.req.Instance); err != nil || countErr != nil {
		return errors.Join(err, countErr)
	}
	return cr.host.WriteFile(cr.ReportedFile(), []byte(strconv.Itoa(before)))
}

// ReportedFile is the path of a file with the fail count of before a report.
func (cr *Handler) ReportedFile() string { return cr.dir.Path(".reported") }

// CorrectDoubleCount is for a monitor: the fail count of a reported death is put right when the recovery is over.
// The change of an attribute breaks a transition off, and Pacemaker may then stop a healthy standby to
// give its place in the clone to another node.
func (cr *Handler) CorrectDoubleCount(ctx context.Context) {
	if info, err := cr.host.Stat(cr.ReportedFile()); err == nil && cr.host.Now().Sub(info.Modified) >= recoveredAfter {
		cr.CorrectCount(ctx)
	}
}

func (cr *Handler) CorrectCount(ctx context.Context) {
	text, err := cr.host.ReadFile(cr.ReportedFile())
	if errors.Is(err, fs.ErrNotExist) {
		return
	}
	if err == nil {
		err = cr.host.Remove(cr.ReportedFile())
	}
	before, unread := strconv.Atoi(string(text))
	if err == nil && unread == nil {
		err = cr.crm.CorrectDoubleCount(ctx, cr.req.Node(), cr.req.Instance, before)
	}
	if err != nil {
		cr.log.Infof("the fail count of %s may be higher by one than the failures: %v", cr.req.Instance, err)
	}
}

// recoverInPlace starts a crashed primary again, and says whether it accepts connections.
func (cr *Handler) recoverInPlace(ctx context.Context) bool {
	launched, err := cr.server.LaunchInPlace(ctx)
	if err == nil {
		// No action waits for the replay, so it may outlast the watcher's time. The monitors see whether it makes progress.
		replay, cancel := context.WithTimeout(context.WithoutCancel(ctx), server.ReplayWatchTimeout)
		defer cancel()
		err = cr.server.AwaitInPlace(replay, launched)
	}
	if err != nil {
		cr.log.Warnf("the crashed primary could not be started in place: %v", err)
	}
	return err == nil
}

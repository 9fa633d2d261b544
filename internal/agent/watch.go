package agent

import (
	"context"
	"errors"
	"io/fs"
	"strconv"
	"sync"
	"time"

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

// watchPostmaster sees to it that one process watches the postmaster.
func (a *agent) watchPostmaster(ctx context.Context) {
	if a.req.Node() == "" { // a person runs the action, and Pacemaker may know nothing of the instance
		return
	}
	lock, err := a.lockWatch()
	if err != nil { // there is one
		if a.host.InstalledSince(a.watchLock()) {
			_ = a.host.EndLockHolder(a.watchLock(), string(watchAction)) // the next monitor starts one of this program
		}
		return
	}
	_ = a.host.Remove(a.deathFile()) // under the lock: it is no watcher's claim
	_ = lock.Chmod(0o600)            // see claimOrAwait
	lock.Close()
	if err := a.launcher.start(ctx, watchAction); err != nil {
		a.log.Debugf("a dead postmaster is noticed by the monitors only: %v", err)
	}
}

// lockWatch takes the lock that a watcher holds as long as it lives.
func (a *agent) lockWatch() (system.Lock, error) { return a.host.TryLock(a.watchLock()) }

// watchLockIsFree says that no watcher lives.
func (a *agent) watchLockIsFree() bool {
	lock, err := a.lockWatch()
	if err == nil {
		lock.Close()
	}
	return err == nil
}

func (a *agent) watchLock() string { return a.path(".watch") }

// deathFile is the path of a file that is created by the process that reports the postmaster's death, or causes it.
func (a *agent) deathFile() string { return a.path(".death") }

// isReported says that the watcher has just reported the death that a monitor finds. If it has not, the
// monitor reports it.
func (a *agent) isReported() bool {
	by, err := a.host.ReadFile(a.deathFile())
	info, missing := a.host.Stat(a.deathFile())
	return err == nil && missing == nil && string(by) == byWatcher && system.Within(a.host, info.Modified, reportedFor)
}

// watchTillEnd is the watcher. Nothing bounds its wait but the postmaster's life.
func (a *agent) watchTillEnd(ctx context.Context) ocf.ExitCode {
	lock, err := a.lockWatch()
	if err != nil {
		return ocf.Success // another one came first
	}
	defer lock.Close()
	var counting sync.WaitGroup
	defer counting.Wait()
	for {
		restarted, err := a.watchOne(ctx, &counting)
		if err != nil {
			a.log.Infof("the end of the postmaster is left to the monitors: %v", err)
		}
		if !restarted {
			return ocf.Success
		}
	}
}

// watchOne watches the postmaster that runs now, and says whether another one took its place.
func (a *agent) watchOne(ctx context.Context, counting *sync.WaitGroup) (restarted bool, err error) {
	postmaster, err := a.db.Watch()
	if err != nil {
		return false, err
	}
	defer postmaster.Close()
	a.host.ReleaseMemory() // it may wait for months
	if err := postmaster.Ended(ctx); err != nil {
		return false, err
	}
	died := a.host.Now()
	counting.Wait() // else the death before would be counted into this one's report
	ctx, cancel := context.WithTimeout(ctx, judgeWait)
	defer cancel()
	restarted, err = a.dealWithDeath(ctx, postmaster)
	if restarted {
		crash := past.Crash{Node: a.req.Node(), Time: died, Took: a.host.Now().Sub(died)}
		counting.Go(func() { a.countRestart(crash) })
	}
	return restarted, err
}

// dealWithDeath takes the quickest way for a primary whose postmaster was killed, or tells Pacemaker. One that was shut down, by
// whomever, is left to the monitors: it may be back in a moment.
func (a *agent) dealWithDeath(ctx context.Context, postmaster system.Watched) (restarted bool, err error) {
	killed, err := a.db.LeftLock(postmaster.Pid())
	if err != nil || !killed {
		return false, err
	}
	claimErr := a.claimRestart()
	if errors.Is(claimErr, fs.ErrExist) {
		return false, nil
	}
	state, unmeant, err := a.judgeDeath(ctx)
	if !unmeant {
		return false, errors.Join(err, a.host.Remove(a.deathFile()))
	}
	if claimErr != nil {
		a.log.Infof("the crashed PostgreSQL is left to Pacemaker: %v", claimErr)
	}
	instance, _ := state.On(a.req.Instance, a.req.Node())
	way := byPacemaker
	if claimErr == nil && state.Quorum && instance.Role == crm.RolePromoted {
		way = a.quickestWay(ctx, state)
	}
	switch {
	case way == inPlace:
		return a.restartOrReport(ctx)
	case a.isTakenOver():
		return false, nil
	case way == byStandby:
		return false, a.handOver(ctx, instance.Clone)
	}
	return false, a.reportOrLeave(ctx, state)
}

// judgeDeath says whether Pacemaker takes the instance for running and is to act on it by a restart.
func (a *agent) judgeDeath(ctx context.Context) (state crm.State, unmeant bool, err error) {
	var cib crm.CIB
	var unread error
	var asked sync.WaitGroup
	asked.Go(func() { cib, unread = a.crm.CIB(ctx) })
	state, err = a.crm.State(ctx)
	asked.Wait()
	i, found := state.On(a.req.Instance, a.req.Node())
	if err = errors.Join(err, unread); err != nil || !found || !i.Managed || i.UnderWay() {
		return state, false, err
	}
	resource, _ := cib.Resource(a.req.Instance)
	onFail := unusualOnFail(resource.Ops, i.Role)
	if onFail != "" {
		a.log.Warnf("the postmaster of %s was killed: the next monitor reports it, since that has on-fail=%s", a.conf.DataDir, onFail)
	}
	return state, onFail == "", nil
}

// restartOrReport tells Pacemaker only of a server that has not come back.
func (a *agent) restartOrReport(ctx context.Context) (restarted bool, err error) {
	restarted = a.recoverInPlace(ctx)
	if a.isTakenOver() {
		return false, nil
	}
	if restarted {
		a.log.Warnf("the postmaster of %s was killed: PostgreSQL was started again where it was", a.conf.DataDir)
		return true, a.host.Remove(a.deathFile())
	}
	if a.postmasterRuns() {
		return false, nil // the monitors see whether it makes progress
	}
	return false, a.reportIfUnmeant(ctx)
}

// reportIfUnmeant is for a way that has failed. It may have taken long, and a person or Pacemaker may have acted meanwhile.
func (a *agent) reportIfUnmeant(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), judgeWait)
	defer cancel()
	state, unmeant, err := a.judgeDeath(ctx)
	if !unmeant || a.isTakenOver() {
		return err
	}
	return a.reportOrLeave(ctx, state)
}

// reportOrLeave leaves a death to the next monitor if a report, counted twice, would reach migration-threshold one failure
// too soon. The instance would stay down, and no monitor would run to put the count right.
func (a *agent) reportOrLeave(ctx context.Context, s crm.State) error {
	left := s.FailuresLeft(a.req.Instance, a.req.Node())
	_, err := a.host.Stat(a.reportedFile())
	uncorrected := err == nil // one of the failures counted may be none
	if left != 2 && (left != 1 || !uncorrected) {
		return a.reportDeath(ctx)
	}
	a.log.Warnf("the postmaster of %s was killed: the next monitor reports it, since migration-threshold is near", a.conf.DataDir)
	a.correctCount(ctx)
	return a.host.WriteFile(a.deathFile(), nil) // a monitor does not wait for the watcher any longer
}

// countPause comes before a restart in place is counted. Clients can write when a standby is connected again, and each
// change of the CIB has all nodes at work.
const countPause = time.Second

// countRestart has Pacemaker count a crash on which it need not act, and keeps it for history and explain.
func (a *agent) countRestart(crash past.Crash) {
	defer a.log.Rest() // the watcher may wait for months
	time.Sleep(countPause)
	a.countCrash(context.Background())
	err := a.host.Note(past.RecentPath(a.dirName(), a.req.Instance), crash.Entry())
	if err = errors.Join(err, noteCrash(a.crm, a.req.Instance, crash)); err != nil {
		a.log.Infof("history and explain may not know on every node that the postmaster was killed: %v", err)
	}
}

// noteCrash adds a crash to the attributes of all nodes, so that it is still known when its own node is gone.
func noteCrash(cluster system.Cluster, resource string, crash past.Crash) error {
	ctx, cancel := context.WithTimeout(context.Background(), judgeWait)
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
	return forEach(members, func(node string) error { return cluster.SetPrivate(ctx, node, name, notes) })
}

func (a *agent) countCrash(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, judgeWait)
	defer cancel()
	a.correctCount(ctx) // of a death just before, which could not be told from this one afterwards
	if err := a.crm.CountFailure(ctx, a.req.Node(), a.req.Instance); err != nil {
		a.log.Infof("Pacemaker does not count that the postmaster was killed: %v", err)
	}
}

// reportDeath tells Pacemaker.
func (a *agent) reportDeath(ctx context.Context) error {
	if err := ctx.Err(); err != nil {
		return err // a monitor would believe that Pacemaker has been told
	}
	if err := a.host.WriteFile(a.deathFile(), []byte(byWatcher)); err != nil {
		return err
	}
	a.log.Warnf("the postmaster of %s was killed: Pacemaker is told", a.conf.DataDir)
	a.correctCount(ctx) // of a death just before, which would stay counted twice
	before, countErr := a.crm.ReportedFailures(ctx, a.req.Node(), a.req.Instance)
	if err := a.crm.ReportFailure(ctx, a.req.Node(), a.req.Instance); err != nil || countErr != nil {
		return errors.Join(err, countErr)
	}
	return a.host.WriteFile(a.reportedFile(), []byte(strconv.Itoa(before)))
}

// reportedFile is the path of a file with the fail count of before a report.
func (a *agent) reportedFile() string { return a.path(".reported") }

// countOnce is for a monitor: the fail count of a reported death is put right when the recovery is over.
// The change of an attribute breaks a transition off, and Pacemaker may then stop a healthy standby to
// give its place in the clone to another node.
func (a *agent) countOnce(ctx context.Context) {
	if info, err := a.host.Stat(a.reportedFile()); err == nil && a.host.Now().Sub(info.Modified) >= recoveredAfter {
		a.correctCount(ctx)
	}
}

func (a *agent) correctCount(ctx context.Context) {
	text, err := a.host.ReadFile(a.reportedFile())
	if errors.Is(err, fs.ErrNotExist) {
		return
	}
	if err == nil {
		err = a.host.Remove(a.reportedFile())
	}
	before, unread := strconv.Atoi(string(text))
	if err == nil && unread == nil {
		err = a.crm.CountOnce(ctx, a.req.Node(), a.req.Instance, before)
	}
	if err != nil {
		a.log.Infof("the fail count of %s may be higher by one than the failures: %v", a.req.Instance, err)
	}
}

// claimDeath creates the death file: this process then deals with the postmaster's death. fs.ErrExist says that another one does.
func (a *agent) claimDeath(by string) error { return a.host.CreateFile(a.deathFile(), []byte(by)) }

// reportedFor is how long a monitor leaves a death to the watcher that reports it. Pacemaker
// begins to recover the instance within a fraction of that.
const reportedFor = 5 * time.Second

// judgeWait bounds what the watcher does after the postmaster's end, but for the replay of a server that it has started.
const judgeWait = 10 * time.Second

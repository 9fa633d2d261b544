package crash

import (
	"context"
	"errors"
	"io/fs"
	"sync"

	"pgsqlms/internal/agent/crash/claim"
	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/ocf"
	"pgsqlms/internal/past"
)

// Between two monitors nobody would notice that the postmaster has died. So a small process waits
// for its end, and tells Pacemaker at once. It is started by whoever finds that there is none; if it
// is killed, the next monitor starts another one, or finds the dead postmaster itself.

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

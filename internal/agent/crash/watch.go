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
	"pgsqlms/internal/store/journal"
)

// Watch is the body of the watcher process, which claim.Claim.EnsureWatcher launches. Only the postmaster's lifetime
// bounds it. If the watcher is killed, the next monitor launches another one, or finds the dead postmaster itself.
//
// The watcher waits on a pidfd, so it needs no CPU and 1.4 MB (RssAnon), and there is no watcher before Linux 5.3.
// Every start, promotion and monitor makes sure that it runs.
func (h *Handler) Watch(ctx context.Context) ocf.ExitCode {
	lock, err := h.Claim.BecomeWatcher()
	if err != nil {
		return ocf.Success // there is a watcher already
	}
	defer lock.Close()
	var counting sync.WaitGroup
	defer counting.Wait()
	for {
		restarted, err := h.watchOne(ctx, &counting)
		if err != nil {
			h.Log.Infof("the end of the postmaster is left to the monitors: %v", err)
		}
		if !restarted {
			return ocf.Success
		}
	}
}

// watchOne waits for the current postmaster to exit and handles that. It reports whether the server was restarted in
// place.
func (h *Handler) watchOne(ctx context.Context, counting *sync.WaitGroup) (restarted bool, err error) {
	postmaster, err := h.DB.Watch()
	if err != nil {
		return false, err
	}
	defer postmaster.Close()
	h.Host.ReleaseMemory() // it may wait for months
	if err := postmaster.Ended(ctx); err != nil {
		return false, err
	}
	died := h.Host.Now()
	counting.Wait() // otherwise the previous crash would be counted in the middle of this one's report
	ctx, cancel := context.WithTimeout(ctx, claim.WatcherTimeout)
	defer cancel()
	restarted, err = h.HandleDeath(ctx, postmaster)
	if restarted {
		crash := journal.Crash{Node: h.Req.Node(), Time: died, Took: h.Host.Now().Sub(died)}
		counting.Go(func() { h.countRestart(crash) })
	}
	return restarted, err
}

// HandleDeath recovers from a killed postmaster, and reports whether the server was restarted in place. A server that
// was shut down, by whomever, is left to the monitors: it may be back in a moment.
//
// Only a killed postmaster leaves postmaster.pid behind, which tells the two apart. Nothing is done either while
// Pacemaker does not manage the instance.
func (h *Handler) HandleDeath(ctx context.Context, postmaster system.Watched) (restarted bool, err error) {
	killed, err := h.DB.LeftPidFile(postmaster.Pid())
	if err != nil || !killed {
		return false, err
	}
	claimErr := h.Claim.ClaimRestart()
	if errors.Is(claimErr, fs.ErrExist) {
		return false, nil
	}
	state, unexpected, err := h.isUnexpected(ctx)
	if !unexpected {
		return false, errors.Join(err, h.Claim.Release())
	}
	if claimErr != nil {
		h.Log.Infof("the crashed PostgreSQL is left to Pacemaker: %v", claimErr)
	}
	instance, _ := state.On(h.Req.Instance, h.Req.Node())
	chosen := failOver
	if claimErr == nil && state.Quorum && instance.Role == crm.RolePromoted {
		chosen = h.chooseAfterKill(ctx, state)
	}
	switch {
	case chosen == restartInPlace:
		return h.restartOrReport(ctx)
	case h.Claim.IsTakenOver():
		return false, nil
	case chosen == keepDown:
		return false, h.keepDown(ctx, instance.Clone)
	}
	return false, h.reportOrLeave(ctx, state)
}

// isUnexpected reports whether Pacemaker believes that the instance runs, and would restart it if it knew of the death.
// It also returns the cluster's state.
func (h *Handler) isUnexpected(ctx context.Context) (state crm.State, unexpected bool, err error) {
	var cib crm.CIB
	var cibErr error
	var asked sync.WaitGroup
	asked.Go(func() { cib, cibErr = h.CRM.CIB(ctx) })
	state, err = h.CRM.State(ctx)
	asked.Wait()
	i, found := state.On(h.Req.Instance, h.Req.Node())
	if err = errors.Join(err, cibErr); err != nil || !found || !i.Managed || i.UnderWay() {
		return state, false, err
	}
	resource, _ := cib.Resource(h.Req.Instance)
	onFail := crm.UnusualOnFail(resource.Ops, i.Role)
	if onFail != "" {
		h.Log.Warnf("the postmaster of %s was killed: the next monitor reports it, since that has on-fail=%s",
			h.Conf.DataDir, onFail)
	}
	return state, onFail == "", nil
}

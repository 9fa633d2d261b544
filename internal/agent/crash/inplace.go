package crash

import (
	"context"
	"errors"
	"time"

	"pgsqlms/internal/agent/crash/claim"
	"pgsqlms/internal/agent/parallel"
	"pgsqlms/internal/agent/server"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/past"
)

// countPause comes before a restart in place is counted. Clients can write when a standby is connected again, and each
// change of the CIB has all nodes at work.
const countPause = time.Second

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

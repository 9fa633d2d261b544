package crash

import (
	"context"
	"errors"
	"time"

	"pgsqlms/internal/agent/pacemaker"
	"pgsqlms/internal/agent/parallel"
	"pgsqlms/internal/agent/server/replay"
	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/store/journal"
)

// countDelay is the pause before a restart in place is counted. Clients can write only once a standby has reconnected,
// and every change of the CIB loads all nodes.
const countDelay = time.Second

// restartOrReport restarts the primary in place, and reports a failure to Pacemaker only if the server does not come
// back.
func (h *Handler) restartOrReport(ctx context.Context) (restarted bool, err error) {
	restarted = h.recoverInPlace(ctx)
	if h.Claim.IsTakenOver() {
		return false, nil
	}
	if restarted {
		h.Log.Warnf("the postmaster of %s was killed: PostgreSQL was started again where it was", h.Conf.DataDir)
		return true, h.Claim.Release()
	}
	if h.Server.PostmasterRuns() {
		return false, nil // the monitors see whether it makes progress
	}
	return false, h.reportIfUnexpected(ctx)
}

// recoverInPlace starts a crashed primary as a primary, and reports whether it accepts connections. Pacemaker would
// demote, stop, start and promote it to the same end, with notifications between the steps, while no client can write.
//
// That would take seven rounds of notifications. No other node can be promoted during the restart, because Pacemaker
// still regards this node as the primary. An action that begins meanwhile waits for the server, and an earlier action
// prevents the restart (ClaimOrAwait in package claim). The crash is counted when the server is back, so
// migration-threshold holds.
func (h *Handler) recoverInPlace(ctx context.Context) bool {
	launched, err := h.Server.LaunchInPlace(ctx)
	if err == nil {
		// No action waits for the replay, so it may outlast the watcher's timeout. The monitors see whether it makes
		// progress.
		wait, cancel := context.WithTimeout(context.WithoutCancel(ctx), replay.WatchTimeout)
		defer cancel()
		h.preferRecovery(wait)
		err = h.Server.AwaitInPlace(wait, launched)
		_, _ = h.DB.PreferRecovery(false) // a higher priority does no harm
	}
	if err != nil {
		h.Log.Warnf("the crashed primary could not be started in place: %v", err)
	}
	return err == nil
}

// preferRecovery lets the crash recovery have the CPUs. All clients try to connect meanwhile, and the postmaster
// starts a process for each attempt, only to refuse it.
func (h *Handler) preferRecovery(ctx context.Context) {
	ctx, cancel := timing.ForQuery(ctx) // the postmaster may hang before it starts any process
	defer cancel()
	if err := timing.Poll(ctx, timing.PollInterval, func() (bool, error) {
		tooEarly, err := h.DB.PreferRecovery(true)
		return !tooEarly, err
	}); err != nil { // a container may forbid it
		h.Log.Infof("the crash recovery has no higher priority than the clients: %v", err)
	}
}

// countRestart adds a restart in place to the fail count, and records it for the commands history and explain.
func (h *Handler) countRestart(crash journal.Crash) {
	defer h.Log.ReleaseFile() // the watcher may wait for months
	time.Sleep(countDelay)
	h.countCrash(context.Background())
	err := h.Host.Note(journal.RecentPath(h.Dir.Name(), h.Req.Instance), crash.Entry())
	if err = errors.Join(err, publishCrash(h.CRM, h.Req.Instance, crash)); err != nil {
		h.Log.Infof("history and explain may not know on every node that the postmaster was killed: %v", err)
	}
}

// publishCrash adds a crash to the attributes of all nodes, so that it is still known when its own node is gone.
func publishCrash(cluster pacemaker.Client, resource string, crash journal.Crash) error {
	ctx, cancel := context.WithTimeout(context.Background(), requestTimeout)
	defer cancel()
	name := crm.CrashesAttribute(resource)
	known, err := cluster.PrivateOfAll(ctx, name)
	if err != nil {
		return err
	}
	members, err := cluster.Members(ctx)
	if err != nil {
		return err
	}
	notes := journal.CrashNotes(known, crash)
	return parallel.Each(members, func(node string) error { return cluster.SetPrivate(ctx, node, name, notes) })
}

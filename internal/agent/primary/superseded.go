package primary

import (
	"context"
	"slices"

	"pgsqlms/internal/agent/parallel"
	"pgsqlms/internal/agent/reason"
	"pgsqlms/internal/agent/server"
	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/pg"
	"pgsqlms/internal/wal"
)

// supersededWait is a part of monitorQueryTimeout: a monitor stays quick where the CIB does not answer.
const supersededWait = timing.MonitorQueryTimeout / 3

// If a fence device reports success too early, the old primary runs on beside its successor. It gives up as soon as it sees the
// record. Until then no standby may confirm its commits.

// RefuseSuperseded ends a primary that the record shows to be replaced. It does not wait for Pacemaker, which may have demoted
// the successor, and would let clients go on writing here through a round of notifications.
func (pm *Monitor) RefuseSuperseded(ctx context.Context, status pg.Status) error {
	self := pm.req.Node()
	if !pm.req.IsPromoted() {
		return nil
	}
	wait, cancel := context.WithTimeout(ctx, supersededWait)
	defer cancel()
	record, err := pm.records.ReadIfChanged(wait)
	if err != nil {
		return nil //nolint:nilerr // the record is not written either without being read
	}
	h, err := pm.db.History(status.Current.Timeline)
	if err != nil {
		h = wal.History{Timeline: status.Current.Timeline}
	}
	if !record.Replaces(self, h) {
		return nil
	}
	err = parallel.Beside(func() { pm.scores.WithdrawOwn(ctx) }, func() error { return pm.db.Shutdown(ctx, pg.Immediate) })
	return reason.Superseded.Because(err, record.LastToldToPromote(), h.Timeline)
}

// SettleTwoPrimaries is for the notification before one of two primaries is demoted. The successor writes its record back, should
// the CIB have the old primary's, and the old one gives up.
func (pm *Monitor) SettleTwoPrimaries(ctx context.Context) error {
	if n := pm.req.Notify; len(n.Promoted) < 2 || !slices.Contains(n.Promoted, pm.req.Node()) {
		return nil
	}
	defer pm.records.Expire() // the next monitor looks again
	if err := pm.records.Refresh(ctx); err != nil {
		return err
	}
	wait, cancel := context.WithTimeout(ctx, server.RoleTimeout)
	defer cancel()
	status, err := pm.server.Status(wait)
	if err != nil || status.InRecovery {
		return nil //nolint:nilerr // its monitor tells
	}
	return pm.RefuseSuperseded(ctx, status)
}

package primary

import (
	"context"
	"slices"
	"time"

	"pgsqlms/internal/agent/parallel"
	"pgsqlms/internal/agent/reason"
	"pgsqlms/internal/pg"
	"pgsqlms/internal/pg/query"
	"pgsqlms/internal/pg/wal"
)

// recordTimeout bounds reading the record. It is well below timing.MonitorQueryTimeout, so that a monitor stays quick
// when the CIB does not answer.
const recordTimeout = 500 * time.Millisecond

// RefuseSuperseded shuts down a primary that the record shows to be replaced, and returns the reason. It does not wait
// for Pacemaker, which may have demoted the successor, and would let clients keep writing here during a round of
// notifications.
//
// The shutdown is in immediate mode.
func (pm *Monitor) RefuseSuperseded(ctx context.Context, status query.Status) error {
	self := pm.Req.Node()
	if !pm.Req.IsPromoted() {
		return nil
	}
	wait, cancel := context.WithTimeout(ctx, recordTimeout)
	defer cancel()
	record, err := pm.Records.ReconcileIfChanged(wait)
	if err != nil {
		return nil // a record that cannot be read is not overwritten either
	}
	h, err := pm.DB.History(status.Current.Timeline)
	if err != nil {
		h = wal.History{Timeline: status.Current.Timeline}
	}
	if !record.Replaces(self, h) && !record.Overtakes(self, pm.Records.BegunSerial(), h) {
		return nil
	}
	err = parallel.Both(func() { pm.Scores.DisqualifySelf(ctx) }, func() error {
		return pm.DB.Shutdown(ctx, pg.Immediate)
	})
	return reason.Superseded.Because(err, record.LastToldToPromote(), h.Timeline)
}

// statusTimeout bounds the query in SettleTwoPrimaries. The transition waits for it, and a primary that hangs does not
// answer.
const statusTimeout = 3 * time.Second

// SettleTwoPrimaries handles the notification before one of two primaries is demoted. The successor restores its record
// if the CIB has the old primary's, and the old primary shuts down.
func (pm *Monitor) SettleTwoPrimaries(ctx context.Context) error {
	if n := pm.Req.Notify; len(n.Promoted) < 2 || !slices.Contains(n.Promoted, pm.Req.Node()) {
		return nil
	}
	defer pm.Records.Expire() // the next monitor reads it again
	if err := pm.Records.Refresh(ctx); err != nil {
		return err
	}
	wait, cancel := context.WithTimeout(ctx, statusTimeout)
	defer cancel()
	status, err := pm.Server.Status(wait)
	if err != nil || status.InRecovery {
		return nil // the next monitor reports it
	}
	return pm.RefuseSuperseded(ctx, status)
}

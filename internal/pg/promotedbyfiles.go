package pg

import (
	"context"

	"pgsqlms/internal/pg/datadir"
	"pgsqlms/internal/pg/wal"
)

// PromotedByFiles reports, without a connection, whether a standby that was on timeline before has finished its
// promotion and accepts writes. PostgreSQL removes standby.signal, writes the new history file, and finally sets
// pg_control to "in production" at the moment it allows writes (StartupXLOG in xlog.c).
func (i *Instance) PromotedByFiles(ctx context.Context, before wal.Timeline) (bool, error) {
	standby, err := i.StandbySignal()
	if err != nil || standby || i.PostmasterStatus() != StatusReady {
		return false, err
	}
	newest, err := i.NewestTimeline()
	if err != nil || newest <= before {
		return false, err
	}
	control, err := i.Control(ctx)
	return err == nil && control.State == datadir.StateInProduction, err
}

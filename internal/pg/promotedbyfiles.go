package pg

import (
	"context"

	"pgsqlms/internal/shell"
	"pgsqlms/internal/wal"
)

// PromotedByFiles reports, without a connection, whether a standby that was on timeline before has finished its promotion and
// accepts writes. PostgreSQL removes standby.signal, writes the new history file, and finally sets pg_control to "in
// production" at the moment it allows writes (StartupXLOG in xlog.c).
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
	return err == nil && control.State == StateInProduction, err
}

// NewestTimeline returns the newest timeline with a real history file in pg_wal, or 1.
func (d *Dir) NewestTimeline() (newest wal.Timeline, err error) {
	files, err := d.HistoryFiles()
	for _, f := range files {
		if !f.Skipped {
			newest = max(newest, f.History.Timeline)
		}
	}
	return max(newest, 1), err
}

// WithSetting returns the same instance with a setting added to its start options, overriding the configuration. Nothing is
// written, so other starts are not affected.
func (i *Instance) WithSetting(name, value string) *Instance {
	other := i.cfg
	other.StartOpts += " -c " + name + "=" + shell.Exact(value)
	return New(other)
}

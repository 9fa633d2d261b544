package pg

import (
	"context"

	"pgsqlms/internal/wal"
)

// PromotedUnasked reports whether a standby that was on that timeline when it was told to promote accepts writes by now, for
// who cannot ask it. PostgreSQL removes standby.signal, writes the new timeline's history, and last of all says "in production"
// in pg_control, in the moment in which it lets the first session write (StartupXLOG in xlog.c).
func (i *Instance) PromotedUnasked(ctx context.Context, before wal.Timeline) (bool, error) {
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

// NewestTimeline returns the last one of which pg_wal has a history; 1 has none.
func (i *Instance) NewestTimeline() (newest wal.Timeline, err error) {
	files, err := i.HistoryFiles()
	for _, f := range files {
		if !f.Skipped {
			newest = max(newest, f.History.Timeline)
		}
	}
	return max(newest, 1), err
}

// WithSetting returns the same instance, whose next server is started with a setting of its own, whatever its configuration
// says. Nothing is written: the start after that has it no more.
func (i *Instance) WithSetting(name, value string) *Instance {
	other := i.cfg
	other.StartOpts += " -c " + name + "='" + value + "'"
	return New(other)
}

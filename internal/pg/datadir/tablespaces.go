package datadir

import (
	"context"

	"pgsqlms/internal/pg/wal"
)

// TablespacesToReplay returns the directories that a crashed standby needs for the CREATE TABLESPACE in its WAL. It
// returns none for any other instance, whose WAL it does not read. With an error, it returns those that it has found.
func (d *Dir) TablespacesToReplay(ctx context.Context) (dirs []string, err error) {
	c, err := d.Control(ctx)
	if err != nil || c.State != StateArchiveRecovery || c.Redo == 0 || c.CheckSegmentSize() != nil {
		return nil, err
	}
	history := d.newestFrom(wal.Position{Timeline: c.Timeline, LSN: c.Checkpoint})
	err = d.AsUser(func() error {
		dirs, err = d.walDir(history, c.Segment).NewTablespaces(ctx, c.Redo)
		return err
	})
	return dirs, err
}

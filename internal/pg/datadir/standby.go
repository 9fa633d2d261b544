package datadir

import (
	"context"
	"fmt"

	"pgsqlms/internal/pg/safefile"
)

const StandbySignalFile = "standby.signal"

// StandbySignal reports whether standby.signal exists, so that the next start is as a standby.
func (d *Dir) StandbySignal() (bool, error) { return d.FileExists(StandbySignalFile) }

// SetStandby durably creates an empty standby.signal, so that the next start is as a standby. It refuses unsupported
// versions, which would ignore the file. It runs as the system user, so a planted link gains that user nothing.
//
// The error wraps ErrNotRegular if the name is taken by another kind of file, and fs.ErrPermission if the directory is
// not writable.
func (d *Dir) SetStandby(_ context.Context) error {
	if _, err := d.Version(); err != nil {
		return err
	}
	if err := d.AsUser(d.createSignal); err != nil {
		return fmt.Errorf("cannot make the next start one as a standby: %w", err)
	}
	return nil
}

func (d *Dir) createSignal() error {
	return safefile.CreateOnce(d.cfg.DataDir, d.Path(StandbySignalFile), "")
}

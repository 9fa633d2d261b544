package pg

import (
	"context"
	"fmt"

	"pgsqlms/internal/pg/safefile"
)

const StandbySignalFile = "standby.signal"

// StandbySignal reports whether the next start would be one as a standby, for which standby.signal is there.
func (i *Instance) StandbySignal() (bool, error) { return i.fileExists(StandbySignalFile) }

// SetStandby makes the next start one as a standby, and makes that last: file
// and directory are on disk when it returns. It creates an empty standby.signal, which
// a version that is not supported would take no notice of. Everything is done as the
// system user, so that a link planted in its directory leads nowhere that user could
// not go itself.
//
// Something else than a plain file of that name wraps ErrNotRegular; a
// directory the user cannot write to wraps fs.ErrPermission.
func (i *Instance) SetStandby(_ context.Context) error {
	if _, err := i.Version(); err != nil {
		return err
	}
	if err := i.asUser(i.createSignal); err != nil {
		return fmt.Errorf("cannot make the next start one as a standby: %w", err)
	}
	return nil
}

func (i *Instance) createSignal() error {
	return safefile.CreateOnce(i.cfg.DataDir, i.path(StandbySignalFile), "")
}

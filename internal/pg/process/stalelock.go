package process

import (
	"errors"
	"fmt"
	"io/fs"
	"os"

	"pgsqlms/internal/pg/safefile"
)

// ClearStalePidFile removes a leftover postmaster.pid and reports whether it did. The server removes the file itself if
// that process is gone. But it refuses to start if the process ID now belongs to another process of the same user, as
// after a reboot with several instances, or if the file is empty after a power failure. And after an identical reboot
// the new postmaster may get the old process ID, so the old file would say "ready" for a server that has only just
// started (PostmasterStatus).
//
// Nothing is removed while the data directory has processes or attached shared memory, or if that cannot be determined.
func (t *Table) ClearStalePidFile() (bool, error) {
	before, err := safefile.ReadAs(t.owner, t.pidFilePath(), safefile.MaxSmall)
	if errors.Is(err, fs.ErrNotExist) {
		return false, nil
	}
	if err != nil {
		return false, fmt.Errorf("cannot read postmaster.pid: %w", err)
	}
	found, err := t.Processes()
	if err != nil || found.Running() {
		return false, err
	}
	if err := t.asUser(func() error { return t.removeUnchanged(before) }); err != nil {
		return false, fmt.Errorf("cannot remove the stale postmaster.pid: %w", err)
	}
	return true, nil
}

// removeUnchanged removes postmaster.pid unless a server has written it again.
func (t *Table) removeUnchanged(before []byte) error {
	now, err := safefile.Read(t.pidFilePath(), safefile.MaxSmall)
	if err != nil {
		return err
	}
	if string(now) != string(before) {
		return errors.New("a server has just written it")
	}
	return os.Remove(t.pidFilePath())
}

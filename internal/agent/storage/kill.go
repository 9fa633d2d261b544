package storage

import (
	"context"
	"time"

	"pgsqlms/internal/agent/reason"
	"pgsqlms/internal/agent/server"
	"pgsqlms/internal/agent/state"
	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/pg"
)

// A primary whose storage hangs (stall.go) cannot be shut down, nor started again. So its monitor fails with a hard error, for which
// Pacemaker promotes another node, and leaves a file. With that file, the actions that follow kill PostgreSQL and write nothing
// to its storage.

// killWait is what killed processes get to end, or to be found in state D.
const killWait = 10 * time.Second

func (sto *Checker) hungFile() state.File { return sto.dir.File(".hung") }

// HasHung says that a monitor has failed for the storage, and that no server has run well here since.
func (sto *Checker) HasHung() bool {
	_, err := sto.host.Stat(sto.hungFile().Path)
	return err == nil
}

// KilledProcesses returns what is left of a killed server while its storage still hangs. It does not run, and keeps another from starting.
func (sto *Checker) KilledProcesses() (pg.Processes, bool) {
	if !sto.HasHung() {
		return pg.Processes{}, false
	}
	found, err := sto.db.Processes()
	return found, err == nil && sto.db.OnlyKilled(found)
}

// RefuseHung is for a start.
func (sto *Checker) RefuseHung() error {
	if found, remain := sto.KilledProcesses(); remain {
		return reason.StorageStillHangs.With(server.DescribeProcesses(found))
	}
	sto.hungFile().Remove()
	return nil
}

// Kill ends the server as a crash would. Any shutdown would wait for the storage.
func (sto *Checker) Kill(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, killWait)
	defer cancel()
	err := timing.Poll(ctx, timing.PollInterval, func() (bool, error) {
		found, err := sto.db.Processes()
		switch {
		case err != nil:
			return false, err
		case !found.Running():
			return true, nil
		case sto.db.OnlyKilled(found):
			sto.log.Warnf("PostgreSQL is killed, and these end only when its storage answers: %s", server.DescribeProcesses(found))
			return true, nil
		}
		return false, sto.db.KillAll(found)
	})
	if err != nil {
		return sto.server.CheckDown()
	}
	return nil
}

package judge

import (
	"context"
	"time"

	"pgsqlms/internal/agent/reason"
	"pgsqlms/internal/agent/server"
	"pgsqlms/internal/agent/state"
	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/pg"
)

// killTimeout is how long killed processes get to exit, or to be found in state D.
const killTimeout = 10 * time.Second

func (c *StorageChecker) hungFile() state.File { return c.Dir.File(".hung") }

// HasHung reports whether a monitor has failed because of the storage, and no server has been healthy here since.
func (c *StorageChecker) HasHung() bool {
	_, err := c.Host.Stat(c.hungFile().Path)
	return err == nil
}

// KilledProcesses returns the processes of a killed server that remain while its storage hangs. They do not run, but
// prevent a start.
func (c *StorageChecker) KilledProcesses() (pg.Processes, bool) {
	if !c.HasHung() {
		return pg.Processes{}, false
	}
	found, err := c.DB.Processes()
	return found, err == nil && c.DB.OnlyKilled(found)
}

// ForgetHang is called when a server has come up, or has answered. Its stop is an ordinary one.
func (c *StorageChecker) ForgetHang() { c.hungFile().Remove() }

// RefuseHung returns an error if killed processes remain. The hang is forgotten only when a server answers again: the
// storage may hang still, and the stop after a start that runs into it must not fail.
func (c *StorageChecker) RefuseHung() error {
	if found, remain := c.KilledProcesses(); remain {
		return reason.StorageStillHangs.With(server.DescribeProcesses(found))
	}
	return nil
}

// Kill ends the server as a crash would, because any shutdown would wait for the storage.
//
// A checkpoint and a shutdown would each run into their timeout. The stop succeeds even if processes remain in state D:
// with SIGKILL pending they run no more of PostgreSQL's code, so they can acknowledge nothing, and fencing would add no
// safety. Any other stop fails while a process is left.
//
// If even cached files of the data directory cannot be read, as on a dead NFS server, the actions run into their
// timeouts, and the node is fenced.
func (c *StorageChecker) Kill(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, killTimeout)
	defer cancel()
	err := timing.Poll(ctx, timing.PollInterval, func() (bool, error) {
		found, err := c.DB.Processes()
		switch {
		case err != nil:
			return false, err
		case !found.Running():
			return true, nil
		case c.DB.OnlyKilled(found):
			c.Log.Warnf("PostgreSQL is killed, and these end only when its storage answers: %s",
				server.DescribeProcesses(found))
			return true, nil
		}
		return false, c.DB.KillAll(found)
	})
	if err != nil {
		return c.Server.CheckDown()
	}
	return nil
}

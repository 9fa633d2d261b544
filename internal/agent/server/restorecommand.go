package server

import (
	"context"
	"errors"
	"time"

	"pgsqlms/internal/failpoint"
)

// A standby looks for WAL with restore_command at its start, and before it connects to a new primary. The
// command of an archive that does not answer takes a minute or more to say so, in which the cluster waits for
// the start, or clients for their commits. The standby is started without restore_command then. The next
// start has it again.

const RestoreCommand = "restore_command"

// RestoreCommandTimeout is how long a restore_command may bring nothing. A backup server that does
// not answer is given up by most programs after 20 s or more, and asked about five times.
const RestoreCommandTimeout = 5 * time.Second

// restoreCheckInterval is the pause between two checks of a restore_command that has run for RestoreCommandTimeout.
const restoreCheckInterval = 500 * time.Millisecond

// errArchiveHangs says that a server which is being started waits for restore_command.
var errArchiveHangs = errors.New("restore_command does not answer")

// archiveHangs tells whether a start waits for an archive that does not answer. A backup needs one where there
// is no primary.
func (srv *Server) archiveHangs() func() bool {
	looked := time.Now()
	return func() bool {
		if time.Since(looked) < RestoreCommandTimeout {
			return false
		}
		looked = looked.Add(restoreCheckInterval)
		return srv.db.RestoreHangs(RestoreCommandTimeout) != "" && (len(srv.req.Notify.Promoted) > 0 || !srv.MayBeBackup())
	}
}

// withoutArchive returns a copy of the Server whose starts leave out restore_command.
func (srv *Server) withoutArchive() *Server {
	return srv.withInstance(srv.db.WithSetting(RestoreCommand, ""))
}

// RestartStandby restarts a standby within an action, with its configured restore_command.
func (srv *Server) RestartStandby(ctx context.Context) error {
	_, err := srv.restartAs(ctx, srv, replayWait)
	return err
}

// RestartStandbyWithoutArchive restarts a standby within an action, without restore_command.
func (srv *Server) RestartStandbyWithoutArchive(ctx context.Context) error {
	_, err := srv.restartAs(ctx, srv.withoutArchive(), replayWait)
	return err
}

// restartAs shuts the standby down, and has next start it. wait and replaying are those of startStandby.
func (srv *Server) restartAs(ctx context.Context, next *Server, wait time.Duration) (replaying bool, err error) {
	if err := srv.shutDown(ctx, restartSteps, srv.newShutdownWait(nil, true, 0)); err != nil {
		return false, err
	}
	failpoint.Hit("standby-down")
	return next.startStandby(ctx, wait)
}

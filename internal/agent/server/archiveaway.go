package server

import (
	"context"
	"errors"
	"time"

	"pgsqlms/internal/failpoint"
	"pgsqlms/internal/pg"
)

// A standby looks for WAL with restore_command at its start, and before it connects to a new primary. The
// command of an archive that does not answer takes a minute or more to say so, in which the cluster waits for
// the start, or clients for their commits. The standby is started without restore_command then. The next
// start has it again.

const RestoreCommand = "restore_command"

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
		looked = looked.Add(ObstacleEvery)
		return srv.db.RestoreHangs(RestoreCommandTimeout) != "" && (len(srv.req.Notify.Promoted) > 0 || !srv.MayBeBackup())
	}
}

func (srv *Server) startWithoutArchive(ctx context.Context) error {
	srv.log.Warnf("the start of %s is held up by restore_command, which has brought nothing for %s: it is started without it", srv.conf.DataDir, RestoreCommandTimeout)
	return srv.RestartStandby(ctx, srv.db.WithSetting(RestoreCommand, ""))
}

// RestartStandby restarts a standby within an action.
func (srv *Server) RestartStandby(ctx context.Context, as Postgres) error {
	f := srv.NewShutdownWait(ctx, nil, true)
	f.LeastWait = 0
	if err := srv.ShutDown(ctx, restartSteps, f); err != nil {
		return err
	}
	failpoint.Hit("standby-down")
	configured := srv.db
	defer func() { srv.db = configured }()
	srv.db = as
	return srv.StartStandby(ctx)
}

// restartSteps are both safe for a standby. The first spares it replaying.
var restartSteps = []step{{pg.Fast, 0.3}, {pg.Immediate, 0.5}}

// RestoreCommandTimeout is how long a restore_command may bring nothing. A backup server that does
// not answer is given up by most programs after 20 s or more, and asked about five times.
const RestoreCommandTimeout = 5 * time.Second

// ObstacleEvery is the pause between two looks at what holds a promotion up.
const ObstacleEvery = 500 * time.Millisecond

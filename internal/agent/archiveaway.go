package agent

import (
	"context"
	"errors"
	"time"

	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/failpoint"
	"pgsqlms/internal/pg"
)

// A standby looks for WAL with restore_command at its start, and before it connects to a new primary. The
// command of an archive that does not answer takes a minute or more to say so, in which the cluster waits for
// the start, or clients for their commits. The standby is started without restore_command then. The next
// start has it again.

const restoreCommand = "restore_command"

// passArchive is for the monitor of a standby that the new primary would let stream.
func (sb *standbyMonitor) passArchive(ctx context.Context) error {
	programs := sb.db.RestoreHangs(restorePatience)
	if programs == "" || !sb.writesWaitForThisNode(ctx) {
		return nil
	}
	sb.log.Warnf("writes wait for this standby, and it waits for restore_command (%s), which has brought nothing for %s: "+
		"it is started again without it", programs, restorePatience)
	return sb.server.restartStandby(ctx, sb.db.WithSetting(restoreCommand, ""))
}

// errArchiveHangs says that a server which is being started waits for restore_command.
var errArchiveHangs = errors.New("restore_command does not answer")

// archiveHangs tells whether a start waits for an archive that does not answer. A backup needs one where there
// is no primary.
func (srv *serverControl) archiveHangs() func() bool {
	looked := time.Now()
	return func() bool {
		if time.Since(looked) < restorePatience {
			return false
		}
		looked = looked.Add(obstacleEvery)
		return srv.db.RestoreHangs(restorePatience) != "" && (len(srv.req.Notify.Promoted) > 0 || !srv.mayBeBackup())
	}
}

func (srv *serverControl) startWithoutArchive(ctx context.Context) error {
	srv.log.Warnf("the start of %s is held up by restore_command, which has brought nothing for %s: it is started without it", srv.conf.DataDir, restorePatience)
	return srv.restartStandby(ctx, srv.db.WithSetting(restoreCommand, ""))
}

// archiveAgain is how long a standby does without its archive before that is tried once more.
const archiveAgain = 10 * time.Minute

// useArchive is for the monitor of a standby whose next WAL the primary has not kept. It may be in the archive.
func (sb *standbyMonitor) useArchive(ctx context.Context) error {
	if sb.db.RunsWithout(restoreCommand) < archiveAgain {
		return nil
	}
	sb.log.Warnf("the primary has removed WAL that this standby needs, and it runs without restore_command: it is started again with it")
	return sb.server.restartStandby(ctx, sb.db)
}

// restartStandby restarts a standby within an action.
func (srv *serverControl) restartStandby(ctx context.Context, as system.Postgres) error {
	f := srv.newShutdownWait(ctx, nil, true)
	f.leastWait = 0
	if err := srv.shutDown(ctx, restartSteps, f); err != nil {
		return err
	}
	failpoint.Hit("standby-down")
	configured := srv.db
	defer func() { srv.db = configured }()
	srv.db = as
	return srv.startStandby(ctx)
}

// restartSteps are both safe for a standby. The first spares it replaying.
var restartSteps = []step{{pg.Fast, 0.3}, {pg.Immediate, 0.5}}

// writesWaitForThisNode says whether the new primary needs more standbys for a commit than there are
// beside this one.
func (sb *standbyMonitor) writesWaitForThisNode(ctx context.Context) bool {
	self, err := sb.req.nodeName(ctx)
	if err != nil {
		return false
	}
	record, err := sb.records.readBriefly(ctx)
	if err != nil || record == nil || len(record.Sync) == 0 {
		return false
	}
	rule := record.Sync[0]
	if n := len(record.Next); n > 0 { // the new primary's first monitor has not come yet
		rule = record.Next[n-1].Rule
	}
	if !rule.WaitsFor(self) {
		return false
	}
	scores, err := sb.scores.read(ctx, without(without(rule.Of, self), rule.Primary))
	if err != nil {
		sb.log.Infof("it is not known whether writes wait for this standby: %v", err)
		return false
	}
	for _, score := range scores {
		if score >= 0 {
			rule.Need--
		}
	}
	return rule.Need > 0
}

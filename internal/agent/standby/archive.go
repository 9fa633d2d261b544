package standby

import (
	"context"
	"time"

	"pgsqlms/internal/agent/action"
	"pgsqlms/internal/agent/server"
)

// archiveAgain is how long a standby does without its archive before that is tried once more.
const archiveAgain = 10 * time.Minute

// passArchive is for the monitor of a standby that the new primary would let stream.
func (sb *Monitor) passArchive(ctx context.Context) error {
	programs := sb.db.RestoreHangs(server.RestoreCommandTimeout)
	if programs == "" || !sb.writesWaitForThisNode(ctx) {
		return nil
	}
	sb.log.Warnf("writes wait for this standby, and it waits for restore_command (%s), which has brought nothing for %s: "+
		"it is started again without it", programs, server.RestoreCommandTimeout)
	return sb.server.RestartStandbyWithoutArchive(ctx)
}

// useArchive is for the monitor of a standby whose next WAL the primary has not kept. It may be in the archive.
func (sb *Monitor) useArchive(ctx context.Context) error {
	if sb.db.RunsWithout(server.RestoreCommand) < archiveAgain {
		return nil
	}
	sb.log.Warnf("the primary has removed WAL that this standby needs, and it runs without restore_command: it is started again with it")
	return sb.server.RestartStandby(ctx)
}

// writesWaitForThisNode says whether the new primary needs more standbys for a commit than there are
// beside this one.
func (sb *Monitor) writesWaitForThisNode(ctx context.Context) bool {
	self, err := sb.req.NodeName(ctx)
	if err != nil {
		return false
	}
	record, err := sb.records.ReadBriefly(ctx)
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
	scores, err := sb.scores.Read(ctx, action.Without(action.Without(rule.Of, self), rule.Primary))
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

package standby

import (
	"context"

	"pgsqlms/internal/agent/nodestatus"
	"pgsqlms/internal/pg"
	"pgsqlms/internal/wal"
)

func (m *State) CountSameReplay(replay *wal.LSN) { m.countSameReplay(replay) }

func (sb *Monitor) CountUndecided(err error) { sb.countUndecided(err) }

func (sb *Monitor) ElectionWait(ctx context.Context) (context.Context, context.CancelFunc) {
	return sb.electionWait(ctx)
}

func (sb *Monitor) FollowRecord(ctx context.Context, status pg.Status) { sb.followRecord(ctx, status) }

func (sb *Monitor) MayReconnect(willing int) bool { return sb.mayReconnect(willing) }

func (sb *Monitor) UseArchive(ctx context.Context) error { return sb.useArchive(ctx) }

func (sb *Monitor) Check(ctx context.Context, status pg.Status) error { return sb.check(ctx, status) }

func (sb *Monitor) WhyNotStreaming(up pg.Upstream, asked error, times int) nodestatus.Notice {
	return sb.whyNotStreaming(up, asked, times)
}

func (sb *Monitor) WritesWaitForThisNode(ctx context.Context) bool {
	return sb.writesWaitForThisNode(ctx)
}

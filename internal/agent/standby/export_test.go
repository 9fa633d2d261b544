package standby

import (
	"context"

	"pgsqlms/internal/agent/diverge"
	"pgsqlms/internal/pg/query"
)

var Unreachable = unreachable

func (sb *Monitor) Check(ctx context.Context, status query.Status) error {
	sb.followRecord(ctx, status)
	return sb.check(ctx, status)
}

func (sb *Monitor) FollowRecord(ctx context.Context, status query.Status) {
	sb.followRecord(ctx, status)
}

func (sb *Monitor) UseArchive(ctx context.Context) error { return sb.useArchive(ctx) }

func (sb *Monitor) TryRemedies(ctx context.Context, r Remedies) error {
	return sb.tryRemedies(ctx, diverge.Answer{}, r)
}

func (sb *Monitor) WritesWaitForThisNode(ctx context.Context) bool {
	return sb.writesWaitForThisNode(ctx)
}

func (sb *Monitor) StreamsWithoutPrimary(ctx context.Context, status query.Status) (without, settled bool) {
	return sb.streamsWithoutPrimary(ctx, status)
}

func (sb *Monitor) ScoresAreLeftOver(ctx context.Context, scores map[string]int, doubtAll bool) bool {
	return sb.scoresAreLeftOver(ctx, scores, doubtAll)
}

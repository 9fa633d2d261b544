package survey

import (
	"context"
	"time"

	"pgsqlms/internal/pg"
	"pgsqlms/internal/pg/query"
	"pgsqlms/internal/sys/maybe"
	"pgsqlms/internal/sys/runner"
)

// stallWatch is the time between the two reports by which a standby counts as making no progress.
const stallWatch = time.Second

// askStall asks the primary a second time if its report shows commits that wait.
func (s *Survey) askStall(ctx context.Context) maybe.Result[query.Stall] {
	primary := s.PromotedNode()
	before := s.ReportOf(primary)
	if before == nil || before.WaitingCommits == 0 {
		return maybe.Answered(query.Stall{})
	}
	if err := runner.Pause(ctx, stallWatch); err != nil {
		return maybe.Of(query.Stall{}, err)
	}
	after, err := Bounded(ctx, InstanceWait, func(ctx context.Context) (query.Report, error) {
		if primary == s.Node {
			return Query(ctx, s.Instance, (*pg.Instance).Report)
		}
		conninfo, err := s.PrimaryConninfo(ctx)
		if err != nil {
			return query.Report{}, err
		}
		return QueryAt(ctx, s.Instance, (*pg.Instance).ReportAt, conninfo.At(primary))
	})
	return maybe.Of(query.StallBetween(*before, after), err)
}

package restart

import (
	"context"

	"pgsqlms/internal/pg"
)

func (rs *Planner) NextStart(ctx context.Context) (pg.NextStart, error) { return rs.nextStart(ctx) }

func (rs *Planner) PublishNextStart(ctx context.Context, text string) error {
	return rs.publishNextStart(ctx, text)
}

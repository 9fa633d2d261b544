package restart

import (
	"context"

	"pgsqlms/internal/agent/attribute"
	"pgsqlms/internal/pg"
)

func (p *Planner) NextStart(ctx context.Context) (pg.NextStart, error) { return p.nextStart(ctx) }

func (p *Planner) PublishNextStart(ctx context.Context, text string) error {
	return p.Attributes.Publish(ctx, attribute.NextStart, text)
}

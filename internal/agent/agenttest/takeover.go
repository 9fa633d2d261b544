package agenttest

import (
	"context"
	"time"

	"pgsqlms/internal/crm"
)

// TakingOver is a cluster whose primary is b until that is kept down. After that its state is Then.
type TakingOver struct {
	*FakeCluster
	Then  crm.State
	Was   string // the clone and node that were kept down
	Hangs bool
}

func (c *TakingOver) KeepCrashedDown(ctx context.Context, clone, node string, until time.Time) error {
	c.Was = clone + " " + node
	err := c.FakeCluster.KeepCrashedDown(ctx, clone, node, until)
	if c.Hangs {
		<-ctx.Done()
		return ctx.Err()
	}
	return err
}

func (c *TakingOver) State(context.Context) (crm.State, error) {
	if c.Was == "" {
		return PromotedOn("b"), nil
	}
	return c.Then, nil
}

package crm

import (
	"context"
	"time"
)

// StepBackID returns the id of the constraint that keeps a clone's promoted role off a node whose attrd does not answer.
// Promotion scores are useless then, because they go through attrd.
func StepBackID(clone, node string) string { return "pgsqlms-unheard-" + clone + "-on-" + node }

// StepBack creates the constraint named by StepBackID, which expires at until. It returns once the CIB has the constraint.
func (c *Cluster) StepBack(ctx context.Context, clone, node string, until time.Time) error {
	return c.banUntil(ctx, StepBackID(clone, node), clone, node, RolePromoted, until)
}

// StepForward removes the constraint named by StepBackID. A missing one is not an error.
func (c *Cluster) StepForward(ctx context.Context, clone, node string) error {
	return c.unban(ctx, StepBackID(clone, node))
}

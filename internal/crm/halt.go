package crm

import (
	"context"
	"strings"
	"time"
)

// HaltID returns the id of the constraint that stops an instance for a restart. It is not one of crm_resource's ids, so
// `crm_resource --clear` does not lift it halfway.
func HaltID(clone, node string) string { return restartPrefix + clone + "-on-" + node }

const restartPrefix = "pgsqlms-restart-"

// IsHalt reports whether id is a HaltID.
func IsHalt(id string) bool { return strings.HasPrefix(id, restartPrefix) }

// Halt makes Pacemaker stop a clone's instance on a node. The instance is started again when the ban is lifted, or when it
// expires at until, by the DC's clock.
func (c *Cluster) Halt(ctx context.Context, clone, node string, until time.Time) error {
	return c.banUntil(ctx, HaltID(clone, node), clone, node, "", until)
}

// GoOn removes the constraint named by HaltID. A missing one is not an error.
func (c *Cluster) GoOn(ctx context.Context, clone, node string) error {
	return c.unban(ctx, HaltID(clone, node))
}

package pacemaker

import (
	"context"
	"slices"

	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/ocf"
	"pgsqlms/internal/sys/runner"
	"pgsqlms/metadata"
)

// Client calls Pacemaker for one action or background process.
type Client struct {
	cluster system.Cluster // not embedded, so that no call can bypass the timeout or the check of the quorum
	req     *ocf.Request
}

// NewClient returns the Client for a request.
func NewClient(cluster system.Cluster, req *ocf.Request) Client { return Client{cluster, req} }

// urgentActions succeed without an answer from Pacemaker, and a failover waits until they have ended.
var urgentActions = []string{metadata.Monitor, metadata.Notify, metadata.Demote, metadata.Stop}

// forCall returns the context for one call. Slowness may delay a step, and must not fail it, so the call's time
// depends on where it runs:
//
//   - In a step that has a deadline of its own, the call may take the rest of that step.
//   - Otherwise, in an urgent action, it has the short timeout of timing.ForQuery.
//   - A start, a promotion and a background process fail without the answer. There that timeout stretches to most of
//     the remaining time.
//
// A caller that has to continue after a call has hung makes that call a step, with timing.ForQuery.
func (c Client) forCall(ctx context.Context) (context.Context, context.CancelFunc) {
	if deadline, ok := ctx.Deadline(); ok && !deadline.Equal(c.req.Deadline) {
		return ctx, func() {}
	}
	if runner.MaxTimeout(ctx) == 0 && !slices.Contains(urgentActions, c.req.Action) {
		ctx = runner.WithMaxTimeout(ctx, c.req.Timeout)
	}
	return timing.ForQuery(ctx)
}

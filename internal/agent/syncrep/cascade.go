package syncrep

import (
	"context"
	"slices"

	"pgsqlms/internal/election"
)

// cascading returns the listed nodes that have left the primary for their upstream. They count as away, so that no
// election waits for them. streams are the nodes that stream from the primary.
func (c *Changer) cascading(ctx context.Context, have election.Rule, streams []string) []string {
	isStreaming := func(node string) bool { return slices.Contains(streams, node) }
	silent := slices.DeleteFunc(slices.Clone(have.Listed()), isStreaming)

	// Commits come first: a cascading standby leaves the list only if the list has another standby to spare. Example:
	// the list is ANY 1 (n2, n3), and n3 streams from n2. n2 fails, and n3 returns to n1. Because n3 is still listed,
	// it confirms commits at once. To add it to the list again would take several monitors.
	hasSpare := len(have.Listed())-len(silent) > have.Need
	if len(silent) == 0 || !hasSpare || !c.Req.Recurring() {
		return nil
	}
	nodes, _ := c.Nodes.Recent(ctx) // without an answer, the last topology is used
	isNotSilent := func(node string) bool { return !slices.Contains(silent, node) }
	return slices.DeleteFunc(nodes.Cascading(have.Primary), isNotSilent)
}

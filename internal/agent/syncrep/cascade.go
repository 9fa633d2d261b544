package syncrep

import (
	"context"
	"slices"

	"pgsqlms/internal/election"
)

// cascading returns the listed nodes that have left for their upstream. They count as away, so that no election waits for them. That
// holds only while the list has a standby to spare. Otherwise such a node is the reserve: when another one fails, it returns to the
// primary and confirms commits at once, where a change of the list would take several monitors.
func (sy *Keeper) cascading(ctx context.Context, have election.Rule, streams []string) []string {
	silent := slices.DeleteFunc(slices.Clone(have.Listed()), func(node string) bool { return slices.Contains(streams, node) })
	if len(silent) == 0 || len(have.Listed())-len(silent) <= have.Need || !sy.Req.Recurring() {
		return nil
	}
	t, _ := sy.Nodes.Recent(ctx) // without an answer the last one holds
	return slices.DeleteFunc(t.Cascading(have.Primary), func(node string) bool { return !slices.Contains(silent, node) })
}

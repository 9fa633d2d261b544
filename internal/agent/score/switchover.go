package score

import (
	"context"
	"maps"
	"slices"

	"pgsqlms/internal/agent/parallel"
	"pgsqlms/internal/agent/timing"
)

// This file ends a switchover whose target has dropped out, by deleting crm.TargetAttribute. The command may be lost,
// and its constraint would demote the next primary as soon as the target runs and has a score that is not negative.

// UnmarkSelf ends a switchover to this node, whose instance was stopped, and may keep its score. The next start would
// be too late: the primary is demoted before it.
func (sc *Scorer) UnmarkSelf(ctx context.Context) {
	if sc.Req.Node() == "" {
		return
	}
	sc.unmark(ctx, sc.Req.Node())
}

// unmarkStandbys ends a switchover to a standby that is about to become promotable again. attrd keeps the order of the
// two changes.
//
// A new primary ends one to any standby, whatever its score: the constraint also places the instances, so Pacemaker may
// restart the primary when that standby fails.
func (sc *Scorer) unmarkStandbys(ctx context.Context, self string, newPrimary bool, have, want map[string]int) {
	ctx, cancel := timing.Part(ctx, 0.5) // a failover needs the scores in any case
	defer cancel()
	sc.unmark(ctx, slices.DeleteFunc(slices.Sorted(maps.Keys(want)), func(node string) bool {
		returns := want[node] >= 0 && !currentOf(have, node).atLeast(0)
		return node == self || !newPrimary && !returns
	})...)
}

func (sc *Scorer) unmark(ctx context.Context, nodes ...string) {
	if err := parallel.Each(nodes, func(node string) error {
		return sc.CRM.UnmarkTarget(ctx, node, sc.Req.Instance)
	}); err != nil {
		sc.Log.Infof("the constraint of an earlier switchover may still apply: %v", err)
	}
}

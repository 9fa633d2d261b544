package rejoin

import (
	"context"
	"fmt"
	"slices"
	"time"

	"pgsqlms/internal/commands/procedure"
	"pgsqlms/internal/commands/survey"
	"pgsqlms/internal/election"
)

// listWait bounds the wait for the primary's agent to take this node off the synchronous list, which takes it a few
// monitors.
const listWait = time.Minute

// awaitOffList waits until an election can do without this node, which gives no vote while its data are replaced. The
// stop has begun that change of the list, but the record keeps the old rule until the other standbys have what it has
// acknowledged. The wait only spares a failover a delay, so the rejoin goes on after listWait. It returns an error if
// the primary is lost meanwhile: nobody changes the list then, and the election may need the vote of this node, which
// is kept down.
func (r *rejoiner) awaitOffList(ctx context.Context) error {
	others := slices.DeleteFunc(r.found.State.NotStopped(r.found.Resource.Name), func(node string) bool {
		// closed standbys vote, too
		return node == r.plan.Node || node == r.found.Source
	})
	if r.found.Sync() == "" ||
		!electionNeeds(r.found.CIB.Record(r.found.Resource.Name), r.plan.Node, others) {
		return nil
	}
	r.say("waits until %s has left the synchronous list", r.plan.Node)
	missing, err := r.Await(ctx, listWait, func(ctx context.Context) (missing, fatal error) {
		cib, err := survey.Bounded(ctx, survey.ToolWait, r.crm.CIB)
		if err == nil && !electionNeeds(cib.Record(r.found.Resource.Name), r.plan.Node, others) {
			return nil, nil
		}
		if state, err := r.state(ctx); err == nil {
			return procedure.ErrNotYet, r.stillPrimary(state)
		}
		return procedure.ErrNotYet, nil
	})
	if missing != nil && ctx.Err() == nil {
		r.say("%s is still listed: a failover waits until it has new data", r.plan.Node)
	}
	if err != nil {
		return fmt.Errorf("%w; nothing was done", err)
	}
	return nil
}

// electionNeeds reports whether the other standbys settle an election only together with node. It is false without any:
// the list cannot do without the node then.
func electionNeeds(recordText, node string, others []string) bool {
	record, err := election.ParseRecord(recordText)
	return err == nil && len(others) > 0 && !record.SettledBy(others) &&
		record.SettledBy(append(slices.Clone(others), node))
}

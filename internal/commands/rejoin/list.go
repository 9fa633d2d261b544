package rejoin

import (
	"context"
	"fmt"
	"slices"
	"time"

	"pgsqlms/internal/commands/rejoin/assess"
	"pgsqlms/internal/commands/shared/procedure"
	"pgsqlms/internal/commands/shared/survey"
	"pgsqlms/internal/election"
	"pgsqlms/internal/pg/query"
	"pgsqlms/internal/sys/runner"
	"pgsqlms/metadata"
)

// listWait bounds the wait for the primary's agent to take this node off the synchronous list, which takes it a few
// monitors.
const listWait = time.Minute

// awaitOffList waits until an election can do without this node, which gives no vote while its data are replaced. The
// stop has begun that change of the list, but the record keeps the old rule until the other standbys have what it has
// acknowledged. The wait only spares a failover a delay, so the rejoin goes on after listWait, and at once if the other
// standbys confirm nothing. It returns an error if the primary is lost meanwhile: nobody changes the list then, and the
// election may need the vote of this node, which is kept down.
func (r *rejoiner) awaitOffList(ctx context.Context) error {
	others := slices.DeleteFunc(r.found.State.NotStopped(r.found.Resource.Name), func(node string) bool {
		// closed standbys vote, too
		return node == r.plan.Node || node == r.found.Source
	})
	record := r.found.CIB.Record(r.found.Resource.Name)
	if r.found.Sync() == "" || !electionNeeds(record, r.plan.Node, others) {
		return nil
	}
	r.say("waits until %s has left the synchronous list", r.plan.Node)
	var before query.Report
	missing, err := r.Await(ctx, listWait, func(ctx context.Context) (missing, fatal error) {
		if cib, err := survey.Bounded(ctx, survey.ToolWait, r.crm.CIB); err == nil {
			record = cib.Record(r.found.Resource.Name)
		}
		if !electionNeeds(record, r.plan.Node, others) {
			return nil, nil
		}
		asked, cancel := runner.WithTimeout(ctx, assess.SourceWait)
		defer cancel()
		if now := r.askPrimary(asked, r.found); now.OK() && !now.Report.InRecovery {
			if r.commitsNeedNode(record, others, before, now.Report) {
				r.say("%s stays listed, since commits wait for it: a failover waits until it has new data", r.plan.Node)
				return nil, nil
			}
			before = now.Report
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

// commitsNeedNode reports whether too few other standbys receive WAL that are listed, or are about to be. It goes by
// two reports of the primary, of which before may be zero. The record cannot change then, and commits hang.
func (r *rejoiner) commitsNeedNode(recordText string, others []string, before, now query.Report) bool {
	record, err := election.ParseRecord(recordText)
	if err != nil || !record.Synchronous() {
		return false
	}
	spec, _ := election.ParseSyncSpec(r.found.Resource.Params[metadata.SyncStandbys]) // status reports an error
	excluded := r.found.ReadTopology().Unsynchronized(spec.HasName)
	wanted := spec.Rule(r.found.Source, spec.Eligible(append(slices.Clone(others), r.plan.Node), excluded))
	rule, stalled := record.Sync[0], query.StallBetween(before, now).Standbys
	names := slices.Compact(slices.Sorted(slices.Values(slices.Concat(rule.Listed(), wanted.Of))))
	receiving := slices.DeleteFunc(names, func(name string) bool {
		row := survey.RowOf(&now, name)
		return name == r.plan.Node || row == nil || slices.Contains(stalled, row.ApplicationName)
	})
	return len(receiving) < rule.Need
}

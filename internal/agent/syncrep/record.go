package syncrep

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"pgsqlms/internal/agent/parallel"
	"pgsqlms/internal/agent/record"
	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/election"
	"pgsqlms/internal/pg"
	"pgsqlms/internal/wal"
)

// confirmed says whether the setting may change from have to want. Where that takes longer than some monitors it warns, now and
// then, and has stopped instances probed: their stop may not have got as far as MarkBroken.
func (sy *Keeper) confirmed(ctx context.Context, record election.Record, have, want election.Rule) (bool, error) {
	missing, stopped, err := sy.unconfirmed(ctx, record, have, want)
	since := sy.state.Get().ListAwaitedSince
	if err != nil || len(missing) == 0 || system.Within(sy.host, since, confirmationWait) {
		return err == nil && len(missing) == 0, err
	}
	sy.state.Update(func(m *State) { m.ListAwaitedSince = sy.host.Now() })
	if !system.Within(sy.host, since, 2*confirmationWait) {
		return false, nil
	}
	sy.log.Warnf("synchronous_standby_names is left as it is: the cluster's record has not been stored by %s", strings.Join(missing, ", "))
	return false, parallel.Each(stopped, func(node string) error { return sy.crm.Probe(ctx, sy.req.Instance, node) })
}

// unconfirmed are the nodes whose confirmation of the record is missing before the setting may change from have to want.
// stopped are those of them that a probe can ask. Pacemaker is asked last: a node that it calls stopped then has heard of the
// record by the time it is unbroken again.
func (sy *Keeper) unconfirmed(ctx context.Context, record election.Record, have, want election.Rule) (missing, stopped []string, err error) {
	known, err := sy.records.Published(ctx)
	if err != nil {
		return nil, nil, err
	}
	s, err := sy.crm.State(ctx)
	if err != nil {
		return nil, nil, err
	}
	var peers []election.Peer
	for _, node := range s.Nodes {
		name := node.Name
		if name == have.Primary || node.Remote {
			continue
		}
		p := election.Peer{Node: name, Away: node.IsKnown() && s.IsStopped(sy.req.Instance, name)}
		if k, found := known[name]; found {
			p.Knowledge = &k
			if k.Unbroken && k.Version.Before(record.Version()) && sy.peers.IsStoppedOnPurpose(s, node) {
				stopped = append(stopped, name)
			}
		} else {
			p.HasCopy = p.Away && !node.Online || node.Online && sy.records.CheckCopy(ctx, name, record.String()) == nil
		}
		peers = append(peers, p)
	}
	if unaware := election.Unaware(record.Version(), peers); !have.MayChange(want, unaware) {
		return unaware, stopped, nil
	}
	return nil, nil, nil
}

// KeepRecord brings the durable record up to date, when it is this primary's to write.
func (sy *Keeper) KeepRecord(ctx context.Context, self string, status pg.Status, h wal.History) error {
	if !sy.req.RolePromoted() {
		return nil
	}
	present, err := sy.records.ReadIfChanged(ctx)
	if err != nil {
		return err
	}
	if present.Replaces(self, h) {
		return record.ErrSuperseded
	}
	if sy.records.KeepsList() && !sy.staysAsynchronous(ctx, status, present) {
		return sy.keepList(ctx, self, status, h, present, nil)
	}
	rule, err := election.RuleFor(status.SynchronousStandbyNames, self, sy.scores.Last().Nodes, synchronous(status.Standbys))
	if err != nil {
		return fmt.Errorf("synchronous_standby_names: %w", err)
	}
	m := sy.records.LastSeen()
	wanted, changed := present.Promoted(self, h, rule), true
	if present.Describes(self, h) && len(present.Next) == 0 {
		wanted, changed = present.Update(rule, m.RuleHeldAt, flushed(status.Standbys, h.Parent().End))
	}
	if !changed {
		if m.RuleHeldAt == 0 {
			sy.records.SetRuleHeldAt(status.Current.LSN)
		}
	} else if err := sy.records.Write(ctx, present, &wanted, false); err != nil {
		return err
	}
	return sy.records.PublishAsPrimary(ctx, wanted)
}

// synchronous are the names of those that a commit may wait for.
func synchronous(standbys []pg.Standby) []string {
	var all []string
	for _, s := range standbys {
		if s.SyncState != "async" && !slices.Contains(all, s.ApplicationName) {
			all = append(all, s.ApplicationName)
		}
	}
	return all
}

// flushed is how much of this primary's log each standby has on disk. What one says that
// was sent nothing of the primary's timeline may be of a log of its own.
func flushed(standbys []pg.Standby, begin wal.LSN) map[string]wal.LSN {
	at := map[string]wal.LSN{}
	for _, s := range standbys {
		if s.Flush != nil && s.Sent != nil && *s.Sent > begin {
			at[s.ApplicationName] = max(at[s.ApplicationName], *s.Flush)
		}
	}
	return at
}

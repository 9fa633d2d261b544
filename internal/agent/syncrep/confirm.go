package syncrep

import (
	"context"
	"strings"
	"time"

	"pgsqlms/internal/agent/parallel"
	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/election"
)

// confirmed reports whether enough nodes have confirmed the record for the setting to change from have to want. Stopped instances
// confirm in a probe. If it takes long, it warns periodically.
func (sy *Keeper) confirmed(ctx context.Context, record election.Record, have, want election.Rule) (bool, error) {
	missing, stopped, err := sy.unconfirmed(ctx, record, have, want)
	if err != nil || len(missing) == 0 {
		return err == nil, err
	}
	wasWaiting := system.Within(sy.Host, sy.State.Get().ListAwaitedSince, 2*confirmationWait)
	awaited := func(st *State) *time.Time { return &st.ListAwaitedSince }
	if sy.State.Due(sy.Host, confirmationWait, awaited) && wasWaiting {
		sy.Log.Warnf("synchronous_standby_names is left as it is: the promotion record has not been stored by %s",
			strings.Join(missing, ", "))
	}
	probed := func(st *State) *time.Time { return &st.ListProbedAt }
	if len(stopped) == 0 || !sy.State.Due(sy.Host, probeInterval, probed) {
		return false, nil
	}
	return false, parallel.Each(stopped, func(node string) error { return sy.CRM.Probe(ctx, sy.Req.Instance, node) })
}

// unconfirmed returns the nodes whose confirmation is missing before the setting may change from have to want. stopped are those that
// a probe can ask. Pacemaker is asked last: a node that is stopped at that time will know the record before it is unbroken again.
func (sy *Keeper) unconfirmed(
	ctx context.Context, record election.Record, have, want election.Rule,
) (missing, stopped []string, err error) {
	known, err := sy.Records.Published(ctx)
	if err != nil {
		return nil, nil, err
	}
	s, err := sy.CRM.State(ctx)
	if err != nil {
		return nil, nil, err
	}
	peers := sy.peersOf(ctx, s, have.Primary, record, known)
	if unaware := election.Unaware(record.Version(), peers); !have.MayChange(want, unaware) {
		missing = unaware
	} else if want.IsAlone() {
		missing = record.Uninformed(peers)
	}
	for _, name := range missing {
		if node, _ := s.Node(name); sy.Peers.IsStoppedOnPurpose(s, node) {
			stopped = append(stopped, name)
		}
	}
	return missing, stopped, nil
}

// peersOf returns what the other cluster nodes know of the record.
func (sy *Keeper) peersOf(ctx context.Context, s crm.State, primary string, record election.Record, known map[string]election.StoredSummary) []election.Peer {
	var peers []election.Peer
	for _, node := range s.Nodes {
		name := node.Name
		if name == primary || node.Remote {
			continue
		}
		left := s.HasLeft(sy.Req.Instance, name) // it comes back broken
		p := election.Peer{Node: name, Away: node.IsKnown() && s.IsStopped(sy.Req.Instance, name), Offline: left || !node.Online}
		// A node that `pgsqlms remove` has taken out never votes, and no probe updates what it has published.
		removed := p.Away && sy.onlyVotes(name)
		if k, found := known[name]; found && !removed {
			p.StoredSummary = &k
		} else { // only a node that publishes nothing may run an older agent, which goes by its copy of the CIB
			p.HasCopy = left || node.Online && (found || sy.Records.CheckCopy(ctx, name, record.String()) == nil)
		}
		peers = append(peers, p)
	}
	return peers
}

package syncrep

import (
	"context"
	"slices"
	"strings"
	"time"

	"pgsqlms/internal/agent/parallel"
	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/election"
)

// enoughHaveStored reports whether enough nodes have stored the record for the setting to change from have to want. If
// the wait takes long, it warns periodically.
//
// The write to the CIB is not enough, because the CIB may lose it. Example: n1 records ANY 1 (n2, n3) in place of
// ANY 1 (n2), and changes its setting at once. n3 alone confirms a commit. n1 is lost, and its write with it. n2 knows
// only the old rule, and would be elected by its own vote.
func (c *Changer) enoughHaveStored(
	ctx context.Context, record election.Record, have, want election.Rule,
) (bool, error) {
	missing, stopped, err := c.yetToStore(ctx, record, have, want)
	if err != nil || len(missing) == 0 {
		return err == nil, err
	}
	wasWaiting := system.Within(c.Host, c.State.Get().ListAwaitedSince, 2*storeWait)
	awaited := func(st *State) *time.Time { return &st.ListAwaitedSince }
	if c.State.Due(c.Host, storeWait, awaited) && wasWaiting {
		c.Log.Warnf("synchronous_standby_names is left as it is: the promotion record has not been stored by %s",
			strings.Join(missing, ", "))
	}

	// A running standby stores the record in its next monitor. A stopped instance has no monitor, so Pacemaker is asked
	// to probe it. Otherwise a node in standby mode could keep the list from changing for as long as it is stopped.
	probed := func(st *State) *time.Time { return &st.ListProbedAt }
	if len(stopped) == 0 || !c.State.Due(c.Host, probeInterval, probed) {
		return false, nil
	}
	return false, parallel.Each(stopped, func(node string) error { return c.CRM.Probe(ctx, c.Req.Instance, node) })
}

// yetToStore returns the nodes that have yet to store the record before the setting may change from have to want.
// stopped are the missing nodes that a probe can ask.
func (c *Changer) yetToStore(
	ctx context.Context, record election.Record, have, want election.Rule,
) (missing, stopped []string, err error) {
	summaries, err := c.Records.Published(ctx)
	if err != nil {
		return nil, nil, err
	}

	// Pacemaker is asked after the summaries were read: a node that is stopped at this time will know the record before
	// its record counts as current again.
	cluster, err := c.CRM.State(ctx)
	if err != nil {
		return nil, nil, err
	}
	peers := c.peersOf(cluster, have.Primary, summaries)
	if err := c.doubtJustLost(ctx, peers); err != nil {
		return nil, nil, err
	}
	if unaware := election.Unaware(record.Version(), peers); !have.MayChange(want, unaware) {
		missing = unaware
	} else if want.IsAlone() {
		// The record must also outlast a power loss of all nodes: see Record.Majority.
		if missing = record.Uninformed(peers); len(missing) > 0 && c.hasGivenUpOthers(ctx) {
			missing = nil
		}
	}
	for _, name := range missing {
		// A failed instance is not probed, because the probe would erase its failure.
		if node, _ := cluster.Node(name); c.Peers.IsStoppedOnPurpose(cluster, node) {
			stopped = append(stopped, name)
		}
	}
	return missing, stopped, nil
}

// doubtJustLost corrects the peers that are online and claim nothing only because they have left this partition: attrd
// drops the attributes of a lost node before the CIB shows the loss.
//
// Example: n1 and n2 are cut off from n3, n4 and n5. For a moment those three seem to claim no current record. If n1
// added n2 to its list then, the election of the three would not ask n2 for the commits that it confirms.
func (c *Changer) doubtJustLost(ctx context.Context, peers []election.Peer) error {
	isSilent := func(p election.Peer) bool { return p.ClaimsNothing && !p.Offline }
	if !slices.ContainsFunc(peers, isSilent) {
		return nil
	}
	members, err := c.CRM.Members(ctx)
	for i, peer := range peers {
		if isSilent(peer) {
			peers[i].ClaimsNothing = slices.Contains(members, peer.Node)
		}
	}
	return err
}

// hasGivenUpOthers is crm.Quorum.HasGivenUpOthers, and false without an answer.
func (c *Changer) hasGivenUpOthers(ctx context.Context) bool {
	quorum, err := c.CRM.Quorum(ctx)
	return err == nil && quorum.HasGivenUpOthers()
}

// peersOf returns what the other cluster nodes know of the record.
func (c *Changer) peersOf(
	cluster crm.State, primary string, summaries map[string]election.StoredSummary,
) []election.Peer {
	var peers []election.Peer
	for _, node := range cluster.Nodes {
		name := node.Name
		if name == primary || node.Remote {
			continue
		}
		left := cluster.HasLeft(c.Req.Instance, name) // when it returns, its record counts as possibly outdated
		away := node.IsKnown() && cluster.IsStopped(c.Req.Instance, name)
		peer := election.Peer{Node: name, Away: away, Offline: left || !node.Online}
		// A node that `pgsqlms remove` has taken out never votes, and no probe updates what it has published.
		removed := peer.Away && c.onlyVotes(name)
		if summary, found := summaries[name]; found && !removed {
			peer.StoredSummary = &summary
		} else {
			peer.ClaimsNothing = left || node.Online
		}
		peers = append(peers, peer)
	}
	return peers
}

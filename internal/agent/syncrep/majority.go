package syncrep

import (
	"context"
	"slices"
	"time"

	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/election"
	"pgsqlms/internal/pg/query"
	"pgsqlms/internal/resource/topology"
)

// keepMajority sets election.Record.Majority, and reports whether it has changed.
//
// The label lets a majority of the nodes rule out that an absent primary was alone. That holds only if every quorum has
// at least half of the nodes that can store a record, and if each node, as the primary, tells half of the nodes before
// it continues alone. So there must be three or more nodes, all with data and with this agent.
func (c *Changer) keepMajority(ctx context.Context, record *election.Record, status query.Status) bool {
	nodes, before := c.Nodes.Last(), record.Majority

	// Example: n3 has no data, and n2 is off. n1 and n3 have a quorum, in which only n1 stores records. With the label,
	// n1 could not continue alone.
	hasNodeWithoutData := slices.ContainsFunc(nodes, func(n topology.Node) bool { return n.OnlyVotes })
	switch {
	case len(nodes) == 0: // not read yet
	case !c.Conf.MayPrefer() || len(nodes) < 3 || hasNodeWithoutData:
		record.Majority = 0
	case c.isMajorityCheckDue(before == uint64(len(nodes)), status):
		switch all, ruledOut := c.allKeepMajority(ctx, nodes); {
		case ruledOut:
			record.Majority = 0
		case all:
			record.Majority = uint64(len(nodes))
		}
	}
	return record.Majority != before
}

// isMajorityCheckDue spaces the checks, each of which starts two programs. Every monitor checks while the label is
// about to be set: all standbys have caught up, and the last check has found no obstacle.
func (c *Changer) isMajorityCheckDue(isSet bool, status query.Status) bool {
	pause := timing.VerifyInterval
	if !isSet && len(caughtUp(status)) >= len(c.Nodes.Last())-1 && !c.State.Get().MajorityRuledOut {
		pause = 0
	}
	if isSet && system.Within(c.Host, c.Server.PromotedAt(), timing.Settled.Span) {
		return false
	}
	return c.State.Due(c.Host, pause, func(st *State) *time.Time { return &st.MajorityCheckedAt })
}

// allKeepMajority reports whether all nodes are known to keep to the rule of Record.Majority, and whether that is ruled
// out. If neither is true, the label stays as it is.
func (c *Changer) allKeepMajority(ctx context.Context, nodes topology.Topology) (all, ruledOut bool) {
	ctx, cancel := timing.Part(ctx, timing.MonitorShare)
	defer cancel()
	versions, err := c.CRM.PrivateOfAll(ctx, crm.VersionAttribute(c.Req.Instance))
	if err != nil {
		return false, false
	}

	// With wait_for_all, a primary may continue alone beside a qdevice, with fewer than half of the nodes online.
	quorum, err := c.CRM.Quorum(ctx)
	all, ruledOut = err == nil, quorum.Has(crm.FlagWaitForAll)
	for _, node := range nodes {
		// A node publishes its version in a monitor and in a probe. So a missing version may be that of a stopped
		// instance, and decides nothing.
		all = all && versions[node.Name] != ""
	}
	c.State.Update(func(st *State) { st.MajorityRuledOut = ruledOut || err != nil })
	return all, ruledOut
}

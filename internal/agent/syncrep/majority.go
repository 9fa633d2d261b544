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
	"pgsqlms/internal/topology"
)

// keepMajority sets election.Record.Majority, and reports whether it has changed. It is set where every quorum has at least half of
// the nodes that can store a record, and where each of them keeps to the rule when it is the primary. So there must be three or more
// nodes, all with data and with this version of the agent. With wait_for_all a primary may go on alone beside a qdevice.
func (sy *Keeper) keepMajority(ctx context.Context, record *election.Record, status query.Status) bool {
	nodes, before := sy.Nodes.Last(), record.Majority
	switch {
	case len(nodes) == 0: // not read yet
	case !sy.Conf.MayPrefer() || len(nodes) < 3 || slices.ContainsFunc(nodes, func(n topology.Node) bool { return n.OnlyVotes }):
		record.Majority = 0
	case sy.isMajorityCheckDue(before == uint64(len(nodes)), status):
		switch all, none := sy.allKeepMajority(ctx, nodes); {
		case none:
			record.Majority = 0
		case all:
			record.Majority = uint64(len(nodes))
		}
	}
	return record.Majority != before
}

// isMajorityCheckDue spaces the checks, each of which starts two programs. They come sooner while the majority is about to be set.
func (sy *Keeper) isMajorityCheckDue(isSet bool, status query.Status) bool {
	pause := timing.VerifyInterval
	if !isSet && len(caughtUp(status)) >= len(sy.Nodes.Last())-1 && !sy.State.Get().MajorityRuledOut {
		pause = 0
	}
	if isSet && system.Within(sy.Host, sy.Server.PromotedAt(), timing.Settled.Span) {
		return false
	}
	return sy.State.Due(sy.Host, pause, func(st *State) *time.Time { return &st.MajorityCheckedAt })
}

// allKeepMajority reports whether that is known of all nodes, or is ruled out. A node publishes its version in a monitor and, unless
// repair is off, in a probe and a stop. So a missing version may be that of a stopped instance, and decides nothing.
func (sy *Keeper) allKeepMajority(ctx context.Context, nodes topology.Topology) (all, ruledOut bool) {
	ctx, cancel := timing.Part(ctx, timing.MonitorShare)
	defer cancel()
	versions, err := sy.CRM.PrivateOfAll(ctx, crm.VersionAttribute(sy.Req.Instance))
	if err != nil {
		return false, false
	}
	q, err := sy.CRM.Quorum(ctx)
	all, ruledOut = err == nil, q.Has(crm.FlagWaitForAll)
	for _, n := range nodes {
		version := versions[n.Name]
		all, ruledOut = all && version != "", ruledOut || version != "" && version != sy.Records.Program
	}
	sy.State.Update(func(st *State) { st.MajorityRuledOut = ruledOut || err != nil })
	return all, ruledOut
}

package vote

import (
	"context"

	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/election"
	"pgsqlms/metadata"
)

// permit reads what pgsqlms failover has given this node.
func (v *Voter) permit(ctx context.Context) (election.Permit, error) {
	ctx, cancel := timing.ForQuery(ctx)
	defer cancel()
	text, _, err := v.CRM.Private(ctx, v.Req.CachedNodeName(), crm.PermitAttribute(v.Req.Instance))
	return election.ParsePermit(text), err
}

// forcedNomination nominates this node, whose vote is the first, if its permit holds and it wins without the guard.
func (v *Voter) forcedNomination(p election.Permit, vacancy election.Vacancy) (n election.Nomination, forced bool) {
	me := vacancy.Votes[0]
	if p.Holds(vacancy.Record, vacancy.Members, v.Host.Now().Unix()) && p.LSN == me.Position.LSN {
		n = election.Nomination{Node: me.Node, Outcome: vacancy.Forced(me), Reason: "pgsqlms failover allows the loss of commits"}
		forced = n.Outcome.Winner == me.Node
	}
	if forced != v.State.Get().Permitted {
		v.State.Save(func(m *State) { m.Permitted = forced })
	}
	return n, forced
}

// usePermit turns the guard off for this action, and reports that, if this node was nominated by a permit that still holds. No other
// promotion pays for these queries. After an error the guard stays on.
func (v *Voter) usePermit(ctx context.Context) (forced bool) {
	if !v.State.Get().Permitted {
		return false
	}
	var record *election.Record
	var members []string
	p, err := v.permit(ctx)
	if err == nil {
		record, err = v.Records.ReadBriefly(ctx)
	}
	if err == nil {
		members, err = v.CRM.Members(ctx)
	}
	if err != nil {
		v.Log.Infof("it is not known whether pgsqlms failover still allows this promotion: %v", err)
		return false
	}
	if forced = p.Holds(record, members, v.Host.Now().Unix()); forced {
		v.Conf.SyncGuard = false
	}
	return forced
}

// beginsAlone reports whether this node starts without a synchronous standby. With sync=prefer, it does if it is the only one left, and
// is forced now or stays alone. It could not go on alone later, because that needs half of the nodes to know.
func (v *Voter) beginsAlone(ctx context.Context, own election.Rule, record *election.Record, forced bool) bool {
	if v.Conf.Sync != metadata.SyncPrefer || !forced && !v.staysAlone(ctx, own, record) {
		return false
	}
	members, err := v.CRM.Members(ctx)
	return err == nil && len(members) == 1
}

// staysAlone reports whether this node was the primary without a synchronous standby, and the administrator has given up the other
// nodes: by a permit, or by making Corosync expect one vote.
func (v *Voter) staysAlone(ctx context.Context, own election.Rule, record *election.Record) bool {
	if !own.IsAlone() || !record.Alone() {
		return false
	}
	if record.LeadsByForce(own.Primary) {
		return true
	}
	if !record.PromotedLast(own.Primary) {
		return false
	}
	q, known := v.quorum(ctx)
	return known && q.Expected == 1
}

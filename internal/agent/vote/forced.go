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
	if p.Holds(vacancy.Record, v.Host.Now().Unix()) && p.LSN == me.Position.LSN {
		n = election.Nomination{Node: me.Node, Outcome: vacancy.Forced(me), Reason: "pgsqlms failover allows the loss of commits"}
		forced = n.Outcome.Winner == me.Node
	}
	if forced != v.State.Get().Permitted {
		v.State.Save(func(m *State) { m.Permitted = forced })
	}
	return n, forced
}

// usePermit turns the guard off for this action if this node was nominated by a permit that still holds. No other promotion pays for
// these queries. After an error the guard stays on.
func (v *Voter) usePermit(ctx context.Context) {
	if !v.State.Get().Permitted {
		return
	}
	var record *election.Record
	p, err := v.permit(ctx)
	if err == nil {
		record, err = v.Records.ReadBriefly(ctx)
	}
	if err != nil {
		v.Log.Infof("it is not known whether pgsqlms failover still allows this promotion: %v", err)
	} else if p.Holds(record, v.Host.Now().Unix()) {
		v.forced, v.Conf.SyncGuard = true, false
	}
}

// beginsAlone reports whether this node starts without a synchronous standby. With sync=prefer, it does if it is the only one left, and
// is forced now, or is still alone after that. It could not go on alone later, because that needs half of the nodes to know.
func (v *Voter) beginsAlone(ctx context.Context, own election.Rule, record *election.Record) bool {
	stillAlone := own.IsAlone() && record.Alone() && record.LeadsByForce(own.Primary)
	if v.Conf.Sync != metadata.SyncPrefer || !v.forced && !stillAlone {
		return false
	}
	ctx, cancel := timing.ForQuery(ctx)
	defer cancel()
	members, err := v.CRM.Members(ctx)
	return err == nil && len(members) == 1
}

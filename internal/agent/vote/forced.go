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
func (v *Voter) forcedNomination(
	permit election.Permit, vacancy election.Vacancy,
) (nomination election.Nomination, forced bool) {
	me := vacancy.Votes[0]

	// The administrator has accepted the loss for one end of WAL. Example: the permit is for n2 at LSN 100, and n2 then
	// receives WAL up to LSN 200. Some server still sends WAL, which the administrator did not know.
	if permit.Holds(vacancy.Record, vacancy.Members, v.Host.Now().Unix()) && permit.LSN == me.Position.LSN {
		nomination = election.Nomination{
			Node: me.Node, Outcome: vacancy.Forced(me), Reason: "pgsqlms failover allows the loss of commits",
		}
		forced = nomination.Outcome.Winner == me.Node
	}
	if forced != v.State.Get().Permitted {
		v.State.Save(func(m *State) { m.Permitted = forced })
	}
	return nomination, forced
}

// usePermit turns the guard off for this action, and reports that, if this node was nominated by a permit that still
// holds. No other promotion pays for these queries. After an error the guard stays on.
//
// The permit is read again because it may have ended since the nomination. Example: n2 is nominated by a permit, and n3
// joins before the promotion. n3 may have the missing commits, so the election waits for its vote.
func (v *Voter) usePermit(ctx context.Context) (forced bool) {
	if !v.State.Get().Permitted {
		return false
	}
	var record *election.Record
	var members []string
	permit, err := v.permit(ctx)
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
	if forced = permit.Holds(record, members, v.Host.Now().Unix()); forced {
		v.Conf.SyncGuard = false
	}
	return forced
}

// beginsAlone reports whether this node begins without a synchronous standby. With sync=prefer or auto it does if it
// is the only member, and is either forced now or stays alone.
//
// Example: n1 and n3 are lost for good, and n2 is promoted by a permit. n2 could not empty its list later, because half
// of the nodes must know of that first. So its commits would wait forever.
func (v *Voter) beginsAlone(ctx context.Context, own election.Rule, record *election.Record, forced bool) bool {
	if v.Conf.Sync != metadata.SyncPrefer && v.Conf.Sync != metadata.SyncAuto {
		return false
	}
	if !forced && !v.staysAlone(ctx, own, record) {
		return false
	}
	members, err := v.CRM.Members(ctx)
	return err == nil && len(members) == 1 && !v.List.IsUsersList(ctx)
}

// staysAlone reports whether this node was the primary without a synchronous standby, and the administrator has given
// up the other nodes: by a permit, or by making Corosync expect one vote.
//
// Example: n2 was forced and began alone. Its PostgreSQL crashes, and Pacemaker promotes n2 again, now without a
// permit. The other nodes are still lost, so n2 must begin alone again.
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
	return known && q.HasGivenUpOthers()
}

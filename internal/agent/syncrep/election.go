package syncrep

import (
	"context"
	"slices"

	"pgsqlms/internal/agent/action"
	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/election"
)

// NoteContact notes that this node knows the last promotion. Every monitor of a primary or of a streaming standby calls it.
func (sy *Keeper) NoteContact() {
	if st := sy.State.Get(); sy.Records.KeepsList() && sy.Req.Recurring() && (!st.KnowsLastPromotion || st.Outranked) {
		sy.State.Update(func(st *State) { st.KnowsLastPromotion, st.Outranked = true, false })
	}
}

// RecordForElection returns the record that an election has to assume. In a cluster of two, a node whose instance or Pacemaker was
// stopped may have missed that the other one was promoted or continued alone, and is lost by now. If Corosync kept running, it
// still has a quorum. In a larger cluster, a majority has the record.
func (sy *Keeper) RecordForElection(ctx context.Context, self string, record *election.Record) *election.Record {
	if !sy.Conf.MayPrefer() || sy.State.Get().KnowsLastPromotion || !record.Synchronous() {
		return record
	}
	ctx, cancel := timing.ForQuery(ctx)
	defer cancel()
	cib, err := sy.CRM.CIB(ctx)
	if err == nil && len(cib.NodeNames) > 2 {
		return record
	}
	others := action.Without(cib.NodeNames, self)
	if err != nil {
		sy.Log.Infof("it is not known how many nodes there are: %v", err)
		others = []string{record.Node}
	}
	doubted := record.AssumingAlone(others)
	return &doubted
}

// OutrankLostPrimary raises admin_epoch while an election waits, as a promotion would. Otherwise the CIB of a primary that was cut
// off could replace this one, with the administrator's changes. Only a node that has streamed since it joined the cluster knows that
// its own CIB is not the older one.
func (sy *Keeper) OutrankLostPrimary(ctx context.Context, v election.Vacancy) error {
	if !sy.Records.KeepsList() || v.Record == nil || slices.Contains(v.Members, v.Record.Node) || sy.State.Get().Outranked {
		return nil
	}
	_, streamed, err := sy.CRM.Private(ctx, v.Votes[0].Node, sy.Req.Attribute(attrKeepsList))
	if err != nil || !streamed {
		return err
	}
	s, err := sy.CRM.State(ctx)
	if err != nil || !s.Settled() {
		return err
	}
	err = sy.Records.RaiseAdminEpoch(ctx)
	sy.State.Update(func(st *State) { st.Outranked = err == nil })
	return err
}

package syncrep

import (
	"context"
	"slices"

	"pgsqlms/internal/agent/action"
	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/election"
)

// NoteContact notes that this node knows the last promotion. Every monitor of a primary or of a streaming standby calls it.
func (sy *Keeper) NoteContact() {
	if st := sy.State.Get(); sy.Records.KeepsList() && sy.Req.Recurring() && (!st.KnowsLastPromotion || st.Outranked) {
		sy.State.Update(func(st *State) { st.KnowsLastPromotion, st.Outranked = true, false })
	}
}

// ForgetContact notes that Pacemaker may have been down on this node, which may therefore have missed a promotion.
func (sy *Keeper) ForgetContact() {
	if sy.State.Get().KnowsLastPromotion {
		sy.State.Save(func(st *State) { st.KnowsLastPromotion = false })
	}
}

// ForgetContactIfRestarted is ForgetContact for a probe or a stop, and must precede the publication of the version. A probe
// follows each start of Pacemaker, which loses this node's attributes, but also each cleanup. For example, n2 is lost, and
// the start of n1 fails. After the cleanup n1 must not wait for n2, since it has missed nothing.
func (sy *Keeper) ForgetContactIfRestarted(ctx context.Context) {
	if !sy.State.Get().KnowsLastPromotion {
		return
	}
	ctx, cancel := timing.Part(ctx, contactShare)
	defer cancel()
	if _, found, err := sy.CRM.Private(ctx, sy.Req.Node(), crm.VersionAttribute(sy.Req.Instance)); err != nil || !found {
		sy.ForgetContact()
	}
}

// contactShare is the share of the action's time for that question.
const contactShare = 0.2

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
func (sy *Keeper) OutrankLostPrimary(ctx context.Context, self string, members []string, record *election.Record) error {
	if !sy.Records.KeepsList() || record == nil || sy.State.Get().Outranked || slices.Contains(members, record.Node) {
		return nil
	}
	_, streamed, err := sy.CRM.Private(ctx, self, sy.Req.Attribute(attrKeepsList))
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

package syncrep

import (
	"context"
	"slices"

	"pgsqlms/internal/agent/action"
	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/election"
)

// NoteContact is for every monitor that finds a primary, or a standby that streams.
func (sy *Keeper) NoteContact() {
	if m := sy.state.Get(); sy.records.KeepsList() && sy.req.Recurring() && (!m.KnowsLastPromotion || m.Outranked) {
		sy.state.Update(func(m *State) { m.KnowsLastPromotion, m.Outranked = true, false })
	}
}

// RecordForElection is the record for an election. Of two nodes, one that was stopped, or whose Pacemaker was, may have missed that the other one
// was promoted, or went on alone, and is lost by now; with Pacemaker stopped and Corosync not, it has a quorum all the same. Where there
// are more nodes, a majority of them has the record.
func (sy *Keeper) RecordForElection(ctx context.Context, self string, record *election.Record) *election.Record {
	if !sy.conf.MayPrefer() || sy.state.Get().KnowsLastPromotion || !record.Synchronous() {
		return record
	}
	ctx, cancel := context.WithTimeout(ctx, timing.AttrdTimeout)
	defer cancel()
	cib, err := sy.crm.CIB(ctx)
	if err == nil && len(cib.NodeNames) > 2 {
		return record
	}
	others := action.Without(cib.NodeNames, self)
	if err != nil {
		sy.log.Infof("it is not known how many nodes there are: %v", err)
		others = []string{record.Node}
	}
	doubted := record.AssumingAlone(others)
	return &doubted
}

// OutrankLostPrimary does for an election that waits what a promotion does: the CIB of a primary that was cut off is not to replace
// this one, and what the administrator changes meanwhile. Only a node that has streamed since it joined the cluster knows that its
// CIB is not the older one.
func (sy *Keeper) OutrankLostPrimary(ctx context.Context, v election.Vacancy) error {
	if !sy.records.KeepsList() || v.Record == nil || slices.Contains(v.Members, v.Record.Node) || sy.state.Get().Outranked {
		return nil
	}
	_, streamed, err := sy.crm.Private(ctx, v.Votes[0].Node, sy.req.Attribute(attrKeepsList))
	if err != nil || !streamed {
		return err
	}
	s, err := sy.crm.State(ctx)
	if err != nil || !s.Settled() {
		return err
	}
	err = sy.crm.RaiseAdminEpoch(ctx)
	sy.state.Update(func(m *State) { m.Outranked = err == nil })
	return err
}

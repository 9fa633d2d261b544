package syncrep

import (
	"context"
	"slices"

	"pgsqlms/internal/agent/action"
	"pgsqlms/internal/agent/attribute"
	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/election"
)

// NoteContact notes that this node knows the last promotion, for RecordForElection. Every monitor of a primary or of a
// streaming standby calls it.
func (c *Changer) NoteContact() {
	last := c.State.Get()
	isNoted := last.KnowsLastPromotion && !last.Outranked
	if c.Records.KeepsList() && c.Req.Recurring() && !isNoted {
		c.State.Update(func(st *State) { st.KnowsLastPromotion, st.Outranked = true, false })
	}
}

// ForgetContact notes that Pacemaker may have been down on this node, which may therefore have missed a promotion.
func (c *Changer) ForgetContact() {
	if c.State.Get().KnowsLastPromotion {
		c.State.Save(func(st *State) { st.KnowsLastPromotion = false })
	}
}

// ForgetContactIfRestarted is ForgetContact for a probe or a stop, and must precede the publication of the version. A
// probe follows each start of Pacemaker, which loses this node's attributes, but also each cleanup. For example, n2 is
// lost, and the start of n1 fails. After the cleanup n1 must not wait for n2, since it has missed nothing.
func (c *Changer) ForgetContactIfRestarted(ctx context.Context) {
	if !c.State.Get().KnowsLastPromotion {
		return
	}
	ctx, cancel := timing.Part(ctx, contactShare)
	defer cancel()

	// The attribute with the version tells the two cases apart: only a restart of Pacemaker loses it.
	_, found, err := c.CRM.Private(ctx, c.Req.Node(), crm.VersionAttribute(c.Req.Instance))
	if err != nil || !found {
		c.ForgetContact()
	}
}

// contactShare is the share of the action's time in which ForgetContactIfRestarted reads the attribute.
const contactShare = 0.2

// RecordForElection returns the record that an election has to assume. In a cluster of two, a node whose instance or
// Pacemaker was stopped may have missed that the other node was promoted or continued alone.
//
// Example: with sync=prefer, n1 needs 1 of n2. Pacemaker on n2 stops the instance, and n1 continues alone. Pacemaker
// exits without having saved that record on n2, and n1 is lost. Corosync has kept running, so n2 has a quorum when
// Pacemaker is started again. By the old record, n2 would be elected without the commits that n1 has acknowledged
// alone. So n2 assumes that n1 was alone, and waits for it. The election assumes the same by itself if the stored
// summary of n2 says that its record may be outdated.
func (c *Changer) RecordForElection(ctx context.Context, self string, record *election.Record) *election.Record {
	if !c.Conf.MayPrefer() || c.State.Get().KnowsLastPromotion || !record.Synchronous() {
		return record
	}
	ctx, cancel := timing.ForQuery(ctx)
	defer cancel()
	cib, err := c.CRM.CIB(ctx)

	// In a larger cluster, a majority has the record.
	if err == nil && len(cib.NodeNames) > 2 {
		return record
	}
	others := action.Without(cib.DatabaseNodes(c.Req.Instance), self) // a node that has not joined was no primary
	if err != nil {
		c.Log.Infof("it is not known how many nodes there are: %v", err)
		others = []string{record.Node}
	}
	doubted := record.AssumingAlone(others)
	return &doubted
}

// OutrankLostPrimary raises admin_epoch while an election waits, as a promotion would.
//
// Example: n1 is cut off, and writes to its own CIB until it is fenced. The election of n2 and n3 waits, and the
// administrator changes the configuration meanwhile. When n1 returns, its CIB may have the higher epoch, and would undo
// the administrator's changes.
func (c *Changer) OutrankLostPrimary(
	ctx context.Context, self string, members []string, record *election.Record,
) error {
	if !c.Records.KeepsList() || record == nil {
		return nil
	}
	primaryIsLost := !slices.Contains(members, record.Node)
	if c.State.Get().Outranked || !primaryIsLost {
		return nil
	}

	// Only a node that has streamed since it joined the cluster knows that its own CIB is not the older copy. Example:
	// n2 and n3 were off while the configuration was changed on n1, and boot while n1 is off. Their CIB must not
	// replace that of n1. A node publishes keeps-list as a standby, and loses it when it leaves the cluster.
	_, streamed, err := c.CRM.Private(ctx, self, c.Req.Attribute(attribute.KeepsList.Name))
	if err != nil || !streamed {
		return err
	}

	// The partition must have a quorum, and the lost nodes must be fenced. A minority must not outrank the majority.
	s, err := c.CRM.State(ctx)
	if err != nil || !s.Settled() {
		return err
	}
	err = c.Records.RaiseAdminEpoch(ctx)
	c.State.Update(func(st *State) { st.Outranked = err == nil })
	return err
}

package pacemaker

import (
	"context"
	"time"

	"pgsqlms/internal/crm"
)

// This file has every write to the CIB's configuration. Each write raises the CIB's version, and when two partitions
// merge, the CIB with the higher version replaces the other. For example, n1 is cut off and writes twice, while an
// administrator changes a parameter on n2. When n1 returns, that change is lost.
//
// So a write takes a CIB that the caller has just read, and is refused if that CIB shows no quorum. The check starts
// no process. Each method without that argument is an exception, and gives its reason.

func (c Client) withQuorum(ctx context.Context, cib crm.CIB, write func(context.Context) error) error {
	if !cib.MayConfigure() {
		return crm.ErrNoQuorum
	}
	ctx, cancel := c.forCall(ctx)
	defer cancel()
	return write(ctx)
}

// BanPromotion keeps the promoted role from a node. A partition without a quorum promotes no node anyway.
func (c Client) BanPromotion(ctx context.Context, cib crm.CIB, clone, node string, until time.Time) error {
	return c.withQuorum(ctx, cib, func(ctx context.Context) error {
		return c.cluster.BanPromotion(ctx, clone, node, until)
	})
}

// SetNodeAttribute sets a permanent node attribute, or deletes it if value is empty.
func (c Client) SetNodeAttribute(ctx context.Context, cib crm.CIB, node, name, value string) error {
	return c.withQuorum(ctx, cib, func(ctx context.Context) error {
		return c.cluster.SetNodeAttribute(ctx, node, name, value)
	})
}

// AddLinkRule keeps a virtual IP off the nodes without a link.
func (c Client) AddLinkRule(ctx context.Context, cib crm.CIB, address string) error {
	return c.withQuorum(ctx, cib, func(ctx context.Context) error {
		return c.cluster.AddLinkRule(ctx, address)
	})
}

// SetArchiveGap notes a gap in the archive, or that it is closed.
func (c Client) SetArchiveGap(ctx context.Context, cib crm.CIB, resource string, g crm.ArchiveGap) error {
	return c.withQuorum(ctx, cib, func(ctx context.Context) error {
		return c.cluster.SetArchiveGap(ctx, resource, g)
	})
}

// AnnounceChanges notes which changes of the configuration there are.
func (c Client) AnnounceChanges(ctx context.Context, cib crm.CIB, resource, value string) error {
	return c.withQuorum(ctx, cib, func(ctx context.Context) error {
		return c.cluster.AnnounceChanges(ctx, resource, value)
	})
}

// SetParameter sets a parameter of the resource, or deletes it if value is empty.
func (c Client) SetParameter(ctx context.Context, cib crm.CIB, resource, name, value string) error {
	return c.withQuorum(ctx, cib, func(ctx context.Context) error {
		return c.cluster.SetParameter(ctx, resource, name, value)
	})
}

// DeleteCommandNote removes the note of a command that has ended.
func (c Client) DeleteCommandNote(ctx context.Context, cib crm.CIB, n crm.CommandNote) error {
	return c.withQuorum(ctx, cib, func(ctx context.Context) error {
		return c.cluster.DeleteCommandNote(ctx, n)
	})
}

// DeleteNoteAndConstraint removes the note and the constraint of a command that has ended.
func (c Client) DeleteNoteAndConstraint(ctx context.Context, cib crm.CIB, n crm.CommandNote) error {
	return c.withQuorum(ctx, cib, func(ctx context.Context) error {
		return c.cluster.DeleteNoteAndConstraint(ctx, n)
	})
}

// ForgetNode removes a node that Corosync no longer has.
func (c Client) ForgetNode(ctx context.Context, cib crm.CIB, node string) error {
	return c.withQuorum(ctx, cib, func(ctx context.Context) error { return c.cluster.ForgetNode(ctx, node) })
}

// RemoveCrashedBan removes a constraint of KeepCrashedDown that any node has left behind.
func (c Client) RemoveCrashedBan(ctx context.Context, cib crm.CIB, clone, node string) error {
	return c.withQuorum(ctx, cib, func(ctx context.Context) error {
		return c.cluster.LetCrashedStart(ctx, clone, node)
	})
}

// SetProperty writes the promotion record, even without a quorum. A failover waits for it, and no commit depends on
// which CIB survives: each node writes its stored record back over an older one. A promotion has its own checks
// of the quorum.
func (c Client) SetProperty(ctx context.Context, resource, value string) error {
	ctx, cancel := c.forCall(ctx)
	defer cancel()
	return c.cluster.SetProperty(ctx, resource, value)
}

// RaiseAdminEpoch makes this CIB count as the newest, so have-quorum, which may be out of date, is too weak a
// check. The callers have won an election, know that the standbys have stored their record, or have asked for the
// quorum themselves. no-quorum-policy=ignore does not stand in for that quorum, because both partitions would raise the
// epoch.
func (c Client) RaiseAdminEpoch(ctx context.Context) error {
	ctx, cancel := c.forCall(ctx)
	defer cancel()
	return c.cluster.RaiseAdminEpoch(ctx)
}

// KeepCrashedDown bans this node's crashed primary, even without a quorum. A failover waits for it, and the
// caller has found standbys in this partition whose votes suffice for a promotion.
func (c Client) KeepCrashedDown(ctx context.Context, clone, node string, until time.Time) error {
	ctx, cancel := c.forCall(ctx)
	defer cancel()
	return c.cluster.KeepCrashedDown(ctx, clone, node, until)
}

// LetCrashedStart lifts this node's own ban of KeepCrashedDown, even without a quorum. The instance cannot start
// or vote until then, and no monitor runs on a banned node that could try again.
func (c Client) LetCrashedStart(ctx context.Context, clone, node string) error {
	ctx, cancel := c.forCall(ctx)
	defer cancel()
	return c.cluster.LetCrashedStart(ctx, clone, node)
}

// AllowPromotion lifts this node's own ban of BanPromotion, even without a quorum. An election that only this
// node can win waits for it, and should not also wait for a query of the CIB.
func (c Client) AllowPromotion(ctx context.Context, clone, node string) error {
	ctx, cancel := c.forCall(ctx)
	defer cancel()
	return c.cluster.AllowPromotion(ctx, clone, node)
}

// DeletePermanentScore deletes a score that PAF has left, even without a quorum. Only a primary calls it, after its
// promotion or when a node has joined. The score could otherwise have that node promoted in the primary's place.
func (c Client) DeletePermanentScore(ctx context.Context, node, resource string) error {
	ctx, cancel := c.forCall(ctx)
	defer cancel()
	return c.cluster.DeletePermanentScore(ctx, node, resource)
}

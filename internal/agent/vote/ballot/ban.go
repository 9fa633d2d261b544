package ballot

import (
	"context"
	"time"

	"pgsqlms/internal/agent/timing"
)

// A candidate whose attrd hangs can neither read votes nor give up its promotion score, so Pacemaker would choose it again and
// again. It therefore bans itself by a location constraint, which needs no attrd. Its monitor removes the constraint as soon
// as attrd answers.

// banDuration is how long the constraint lasts if nobody removes it.
const banDuration = 10 * time.Minute

// BanPromotion creates the constraint that keeps the promoted role from this node. A primary that Pacemaker takes for a standby needs
// no votes to be promoted again, and gets none.
func (b *Box) BanPromotion(ctx context.Context) {
	ctx, cancel := b.req.FinalContext(ctx)
	defer cancel()
	if standby, err := b.db.StandbySignal(); err == nil && !standby {
		return
	}
	cib, err := b.crm.CIB(ctx)
	if err != nil {
		b.log.Warnf("Pacemaker may choose this node again, whose attribute manager does not answer: %v", err)
		return
	}
	resource, _ := cib.Resource(b.req.Instance)
	if resource.Clone != "" {
		err = b.crm.BanPromotion(ctx, resource.Clone, b.req.Node(), b.host.Now().Add(banDuration))
	}
	if err != nil || resource.Clone == "" {
		b.log.Warnf("Pacemaker may choose this node again, whose attribute manager does not answer: %v", err)
		return
	}
	b.state.Save(func(m *State) { m.BannedClone = resource.Clone })
	b.log.Warnf("the attribute manager of this node does not answer: a constraint keeps the promoted role from the node until it does")
}

// AllowPromotion removes the constraint once attrd answers. Every monitor of a standby calls it.
func (b *Box) AllowPromotion(ctx context.Context) {
	clone := b.state.Get().BannedClone
	if clone == "" {
		return
	}
	wait, cancel := timing.Part(ctx, timing.MonitorShare)
	defer cancel()
	if !b.attrdAnswers(wait) {
		return
	}
	ctx, cancelLast := timing.Part(ctx, timing.MonitorShare)
	defer cancelLast()
	if err := b.crm.AllowPromotion(ctx, clone, b.req.Node()); err != nil {
		b.log.Warnf("a constraint still keeps the promoted role from this node: %v", err)
		return
	}
	b.state.Update(func(m *State) { m.BannedClone = "" })
}

// NoteBan records a constraint of BanPromotion that was found in the CIB, so that AllowPromotion removes it.
func (b *Box) NoteBan(clone string) {
	b.state.Update(func(m *State) { m.BannedClone = clone })
}

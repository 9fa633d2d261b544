package ballot

import (
	"context"
	"time"

	"pgsqlms/internal/agent/timing"
)

// A candidate whose attrd hangs bans itself by a location constraint, which needs no attrd. Its monitor removes the
// constraint as soon as attrd answers.
//
// Example: n1 is lost, and attrd hangs on n2, which has the best promotion score. n2 can neither read the vote of n3
// nor give up its score. Without the ban, Pacemaker would choose n2 again after each refusal, and never try n3.

// banDuration is how long the constraint lasts if nobody removes it.
const banDuration = 10 * time.Minute

// BanPromotion creates the constraint that keeps the promoted role from this node.
func (b *Box) BanPromotion(ctx context.Context) {
	ctx, cancel := b.Req.FinalContext(ctx)
	defer cancel()

	// A running primary is not banned. Example: after a reload Pacemaker takes n1 for a standby, and promotes it again.
	// n1 needs no votes for that, and a ban would take the role from a healthy primary.
	if standby, err := b.DB.StandbySignal(); err == nil && !standby {
		return
	}
	cib, err := b.CRM.CIB(ctx)
	if err != nil {
		b.Log.Warnf("Pacemaker may choose this node again, whose attribute manager does not answer: %v", err)
		return
	}
	resource, _ := cib.Resource(b.Req.Instance)
	if resource.Clone != "" {
		err = b.CRM.BanPromotion(ctx, cib, resource.Clone, b.Req.Node(), b.Host.Now().Add(banDuration))
	}
	if err != nil || resource.Clone == "" {
		b.Log.Warnf("Pacemaker may choose this node again, whose attribute manager does not answer: %v", err)
		return
	}
	b.State.Save(func(m *State) { m.BannedClone = resource.Clone })
	b.Log.Warnf("the attribute manager of this node does not answer: " +
		"a constraint keeps the promoted role from the node until it does")
}

// AllowPromotion removes the constraint once attrd answers.
//
// A primary's monitor calls it, too. Example: the ban of n2 expires by the clock of the DC, which promotes n2. Then n3
// becomes the DC, and its clock is behind. The ban would be in effect again, and demote n2.
func (b *Box) AllowPromotion(ctx context.Context) {
	clone := b.State.Get().BannedClone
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
	if err := b.CRM.AllowPromotion(ctx, clone, b.Req.Node()); err != nil {
		b.Log.Warnf("a constraint still keeps the promoted role from this node: %v", err)
		return
	}
	b.State.Update(func(m *State) { m.BannedClone = "" })
}

// NoteBan records a constraint of BanPromotion that was found in the CIB, so that AllowPromotion removes it.
func (b *Box) NoteBan(clone string) {
	b.State.Update(func(m *State) { m.BannedClone = clone })
}

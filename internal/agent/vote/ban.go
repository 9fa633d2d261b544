package vote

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

// banPromotion creates the constraint that keeps the promoted role from this node. A primary that Pacemaker takes for a standby needs
// no votes to be promoted again, and gets none.
func (v *Voter) banPromotion(ctx context.Context) {
	ctx, cancel := v.req.FinalContext(ctx)
	defer cancel()
	if standby, err := v.db.StandbySignal(); err == nil && !standby {
		return
	}
	cib, err := v.crm.CIB(ctx)
	if err != nil {
		v.log.Warnf("Pacemaker may choose this node again, whose attribute manager does not answer: %v", err)
		return
	}
	resource, _ := cib.Resource(v.req.Instance)
	if resource.Clone != "" {
		err = v.crm.BanPromotion(ctx, resource.Clone, v.req.Node(), v.host.Now().Add(banDuration))
	}
	if err != nil || resource.Clone == "" {
		v.log.Warnf("Pacemaker may choose this node again, whose attribute manager does not answer: %v", err)
		return
	}
	v.state.Save(func(m *State) { m.BannedClone = resource.Clone })
	v.log.Warnf("the attribute manager of this node does not answer: a constraint keeps the promoted role from the node until it does")
}

// AllowPromotion removes the constraint once attrd answers. Every monitor of a standby calls it.
func (v *Voter) AllowPromotion(ctx context.Context) {
	clone := v.state.Get().BannedClone
	if clone == "" {
		return
	}
	wait, cancel := timing.Part(ctx, timing.MonitorShare)
	defer cancel()
	if !v.ballots.AttrdAnswers(wait) {
		return
	}
	ctx, cancelLast := timing.Part(ctx, timing.MonitorShare)
	defer cancelLast()
	if err := v.crm.AllowPromotion(ctx, clone, v.req.Node()); err != nil {
		v.log.Warnf("a constraint still keeps the promoted role from this node: %v", err)
		return
	}
	v.state.Update(func(m *State) { m.BannedClone = "" })
}

// NoteBan records a constraint of banPromotion that was found in the CIB, so that AllowPromotion removes it.
func (v *Voter) NoteBan(clone string) {
	v.state.Update(func(m *State) { m.BannedClone = clone })
}

package vote

import (
	"context"
	"time"

	"pgsqlms/internal/pg"
)

// A candidate whose own attribute manager hangs cannot ask for votes, and cannot give up its promotion score
// either: Pacemaker would choose it again and again. So it steps back by a constraint, which needs no attribute manager.
// Its monitor takes that away as soon as the manager answers.

const (
	// steppedBackFor is how long the constraint holds at most, if nobody takes it away.
	steppedBackFor = 10 * time.Minute

	// answersWait bounds a monitor's question whether the attribute manager answers again.
	answersWait = 300 * time.Millisecond
)

// banPromotion keeps the promoted role from this node.
func (vt *Voter) banPromotion(ctx context.Context) {
	ctx, cancel := vt.req.FinalContext(ctx)
	defer cancel()
	cib, err := vt.crm.CIB(ctx)
	if err != nil {
		vt.log.Warnf("Pacemaker may choose this node again, whose attribute manager does not answer: %v", err)
		return
	}
	resource, _ := cib.Resource(vt.req.Instance)
	if resource.Clone != "" {
		err = vt.crm.BanPromotion(ctx, resource.Clone, vt.req.Node(), vt.host.Now().Add(steppedBackFor))
	}
	if err != nil || resource.Clone == "" {
		vt.log.Warnf("Pacemaker may choose this node again, whose attribute manager does not answer: %v", err)
		return
	}
	vt.state.Save(func(m *State) { m.SteppedBack = resource.Clone })
	vt.log.Warnf("the attribute manager of this node does not answer: a constraint keeps the promoted role from the node until it does")
}

// AllowPromotion removes the constraint once the attribute manager answers. Every monitor of a standby calls it.
func (vt *Voter) AllowPromotion(ctx context.Context) {
	clone := vt.state.Get().SteppedBack
	if clone == "" {
		return
	}
	wait, cancel := context.WithTimeout(ctx, answersWait)
	defer cancel()
	if !vt.ballots.AttrdAnswers(wait) {
		return
	}
	ctx, cancelLast := vt.req.FinalContext(ctx)
	defer cancelLast()
	if err := vt.crm.AllowPromotion(ctx, clone, vt.req.Node()); err != nil {
		vt.log.Warnf("a constraint still keeps the promoted role from this node: %v", err)
		return
	}
	vt.state.Update(func(m *State) { m.SteppedBack = "" })
}

// hangs says whether no vote is known because this node's own attribute manager hangs. One that refuses a connection is
// only being started again.
func (e evidence) hangs() bool { return pg.IsTimeout(e.asked) }

// RecallBan records a constraint of banPromotion that was found in the CIB.
func (vt *Voter) RecallBan(clone string) {
	vt.state.Update(func(m *State) { m.SteppedBack = clone })
}

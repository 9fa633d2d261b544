package agent

import (
	"context"
	"time"

	"pgsqlms/internal/crm"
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
func (vt *electionVoter) banPromotion(ctx context.Context) {
	ctx, cancel := vt.req.finalContext(ctx)
	defer cancel()
	cib, err := vt.crm.CIB(ctx)
	if err != nil {
		vt.log.Warnf("Pacemaker may choose this node again, whose attribute manager does not answer: %v", err)
		return
	}
	resource, _ := cib.Resource(vt.req.Instance)
	if resource.Clone != "" {
		err = vt.crm.StepBack(ctx, resource.Clone, vt.req.Node(), vt.host.Now().Add(steppedBackFor))
	}
	if err != nil || resource.Clone == "" {
		vt.log.Warnf("Pacemaker may choose this node again, whose attribute manager does not answer: %v", err)
		return
	}
	vt.state.save(func(m *voteState) { m.SteppedBack = resource.Clone })
	vt.log.Warnf("the attribute manager of this node does not answer: a constraint keeps the promoted role from the node until it does")
}

// allowPromotion removes the constraint once the attribute manager answers. Every monitor of a standby calls it.
func (vt *electionVoter) allowPromotion(ctx context.Context) {
	clone := vt.state.get().SteppedBack
	if clone == "" {
		return
	}
	wait, cancel := context.WithTimeout(ctx, answersWait)
	defer cancel()
	if !vt.ballots.attrdAnswers(wait) {
		return
	}
	ctx, cancelLast := vt.req.finalContext(ctx)
	defer cancelLast()
	if err := vt.crm.StepForward(ctx, clone, vt.req.Node()); err != nil {
		vt.log.Warnf("a constraint still keeps the promoted role from this node: %v", err)
		return
	}
	vt.state.update(func(m *voteState) { m.SteppedBack = "" })
}

// recallConstraints is for the first start after a boot. The node has then forgotten that it stepped back or was kept down, and
// would leave the constraint in place.
func (a *agent) recallConstraints(ctx context.Context) {
	if !a.memory.isNew() || a.req.Node() == "" {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, attrdTimeout)
	defer cancel()
	cib, err := a.crm.CIB(ctx)
	if err != nil {
		return // the constraint ends by itself
	}
	resource, _ := cib.Resource(a.req.Instance)
	for _, l := range cib.Locations {
		switch l.ID {
		case crm.StepBackID(resource.Clone, a.req.Node()):
			a.voter.recallBan(resource.Clone)
		case crm.CrashedID(resource.Clone, a.req.Node()):
			a.crashes.recallKeptDown(resource.Clone)
		}
	}
}

// hangs says whether no vote is known because this node's own attribute manager hangs. One that refuses a connection is
// only being started again.
func (e evidence) hangs() bool { return pg.IsTimeout(e.asked) }

// recallBan records a constraint of banPromotion that was found in the CIB.
func (vt *electionVoter) recallBan(clone string) {
	vt.state.update(func(m *voteState) { m.SteppedBack = clone })
}

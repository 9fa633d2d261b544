package score

import (
	"context"
	"errors"
	"slices"

	"pgsqlms/internal/election"
	"pgsqlms/internal/ocf"
	"pgsqlms/internal/sys/failpoint"
)

// Nominate gives a node its first score. scores is the result of Read.
//
// A node that nominates itself again first takes its score back, and reports that: after a failed promotion Pacemaker
// restarts the instance, promotes nobody, and computes a new transition only when something changes. Other nodes must
// not do so, since each change aborts the transition; the nominee itself is not monitored while it is being promoted.
func (sc *Scorer) Nominate(ctx context.Context, node, self string, scores map[string]int) (renewed bool, err error) {
	if node == self {
		if renewed, err = sc.apply(ctx, node, NominationIgnored, currentOf(scores, node)); err != nil {
			return renewed, err
		}
	}
	_, err = sc.apply(ctx, node, Nominated, currentOf(scores, node))
	return renewed, err
}

// SuspendAll makes all nodes unpromotable until a start or a monitor finds the awaited votes. Otherwise Pacemaker would
// repeat a promotion that can only be refused. It covers all members, because a stopped instance has a score, too, and
// would pass for a candidate. This node stays banned until it streams or is nominated.
//
// The repeated promotions would reach migration-threshold. The one failed promotion remains, and shows which node the
// cluster waits for.
func (sc *Scorer) SuspendAll(ctx context.Context, self string) error {
	return sc.suspendAllBut(ctx, self, nil)
}

// SuspendSelfAndStopped makes this candidate and the stopped instances unpromotable. Pacemaker chooses among the
// others, or else the monitors nominate.
func (sc *Scorer) SuspendSelfAndStopped(ctx context.Context, self string) error {
	return sc.suspendAllBut(ctx, self, sc.Req.Transition().Voters)
}

func (sc *Scorer) suspendAllBut(ctx context.Context, self string, spared []string) error {
	members, err := sc.CRM.Members(ctx)
	if err != nil {
		return err
	}
	scores, err := sc.Read(ctx, members)
	events := map[string]Event{}
	for node := range scores {
		if !slices.Contains(spared, node) {
			events[node] = ElectionWaits
		}
	}
	events[self] = CandidateWaits
	failpoint.Hit("promote-hold")
	return errors.Join(err, sc.applyAll(ctx, events, scores))
}

// SuspendSelf makes this node unpromotable until it streams or is nominated, so that Pacemaker chooses among the
// others.
func (sc *Scorer) SuspendSelf(ctx context.Context, self string) error {
	_, err := sc.apply(ctx, self, CandidateWaits, unread)
	return err
}

// AwaitSuspended waits until the CIB has the score that suspends this node.
func (sc *Scorer) AwaitSuspended(ctx context.Context, self string) error {
	return sc.await(ctx, self, CandidateWaits)
}

// BanSelf bans this node from promotion, so that Pacemaker does not retry at once, and returns the refusal.
func (sc *Scorer) BanSelf(ctx context.Context, self string, refusal *ocf.Error) error {
	if _, err := sc.apply(ctx, self, CandidateRefused, unread); err != nil {
		sc.Log.Warnf("Pacemaker may try this switchover again: %v", err)
	}
	return refusal
}

// PreferWinnerEarly makes Pacemaker prefer the winner before this node's promotion has begun, and waits until the CIB
// has both scores.
func (sc *Scorer) PreferWinnerEarly(ctx context.Context, winner, self string) error {
	if err := sc.applyAll(ctx, map[string]Event{winner: ElectionWon, self: Outvoted}, nil); err != nil {
		return err
	}
	return errors.Join(sc.await(ctx, winner, ElectionWon), sc.await(ctx, self, Outvoted))
}

// PreferWinner makes Pacemaker prefer the winner when this node's promotion is refused. It writes both scores, changed
// or not.
func (sc *Scorer) PreferWinner(ctx context.Context, winner, self string) error {
	scores, err := sc.Read(ctx, []string{winner, self})
	loss := Outvoted
	if err == nil && scores[winner] == election.ScoreBest {
		loss = OutvotedAgain
	}
	won, _ := For(ElectionWon, currentOf(scores, winner))
	lost, _ := For(loss, currentOf(scores, self))
	return sc.write(ctx, nil, map[string]int{winner: won, self: lost})
}

// DisqualifySelf makes this node unpromotable, unless it is so already. It works after the action's context has ended,
// too.
func (sc *Scorer) DisqualifySelf(ctx context.Context) {
	ctx, cancel := sc.Req.FinalContext(ctx)
	defer cancel()
	self, err := sc.Req.NodeName(ctx)
	var scores map[string]int
	if err == nil {
		scores, err = sc.Read(ctx, []string{self})
	}
	if err == nil {
		_, err = sc.apply(ctx, self, Disqualified, currentOf(scores, self))
	}
	if err != nil {
		sc.Log.Warnf("this node's promotion score cannot be taken away: %v", err)
	}
}

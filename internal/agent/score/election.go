package score

import (
	"context"
	"errors"

	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/election"
	"pgsqlms/internal/failpoint"
	"pgsqlms/internal/ocf"
)

// Suspend takes the scores away, so that Pacemaker does not ask for a promotion again that
// can only be refused again, until a start or a monitor finds the votes that are awaited.
// A node whose instance is stopped has a score too, and would pass for a candidate.
// This node is banned until it streams or is nominated: a location rule for it would
// make up for any other score.
func (k *Keeper) Suspend(ctx context.Context, self string) error {
	members, err := k.crm.Members(ctx)
	if err != nil {
		return err
	}
	scores, err := k.Read(ctx, members)
	wanted := map[string]int{}
	for node, score := range scores {
		if score >= 0 {
			wanted[node] = election.ScoreHeld
		}
	}
	wanted[self] = election.ScoreBannedHeld
	failpoint.Hit("promote-hold")
	return errors.Join(err, k.write(ctx, scores, wanted))
}

// TriggerTransition takes back this node's score, which is given again next. After a failed promotion Pacemaker starts the
// instance again and promotes nobody, and it looks anew only when something changes. Only the node itself does so, which
// is not monitored while it is promoted, and not with every monitor: each change breaks off what Pacemaker is at.
func (k *Keeper) TriggerTransition(ctx context.Context, self string) error {
	return k.crm.SetScore(ctx, self, k.req.Instance, election.ScoreHeld)
}

// BanSelf keeps Pacemaker from trying the same again at once.
func (k *Keeper) BanSelf(ctx context.Context, me election.Vote, reason *ocf.Error) error {
	if err := k.crm.SetScore(ctx, me.Node, k.req.Instance, election.ScoreBanned); err != nil {
		k.log.Warnf("Pacemaker may try this switchover again: %v", err)
	}
	return reason
}

// LosersScore is for a node whose promotion is refused. Where it has stepped aside
// before, and was chosen all the same, a location rule, of a move perhaps, is stronger than
// any score but Pacemaker's -INFINITY.
func (k *Keeper) LosersScore(ctx context.Context, winner, loser string) int {
	ctx, cancel := context.WithTimeout(ctx, timing.AttrdTimeout)
	defer cancel()
	scores, err := k.Read(ctx, []string{winner, loser})
	if err == nil && scores[winner] == election.ScoreBest && scores[loser] == election.ScoreFirstStart {
		return election.ScoreBanned
	}
	return election.ScoreFirstStart
}

// PreferWinner makes Pacemaker prefer the winner over this node.
func (k *Keeper) PreferWinner(ctx context.Context, winner, loser string, score int) error {
	return k.write(ctx, nil, map[string]int{winner: election.ScoreBest, loser: score})
}

// WithdrawOwn gives this node the score of one that is not connected, if it has one with
// which it could be promoted.
func (k *Keeper) WithdrawOwn(ctx context.Context) {
	ctx, cancel := k.req.FinalContext(ctx)
	defer cancel()
	self, err := k.req.NodeName(ctx)
	var scores map[string]int
	if err == nil {
		scores, err = k.Read(ctx, []string{self})
	}
	if err == nil && AnyPromotable(scores) {
		err = k.crm.SetScore(ctx, self, k.req.Instance, election.ScoreNotConnected)
	}
	if err != nil {
		k.log.Warnf("this node's promotion score cannot be taken away: %v", err)
	}
}

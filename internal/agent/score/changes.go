package score

import (
	"context"
	"errors"
	"slices"

	"pgsqlms/internal/agent/parallel"
	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/election"
	"pgsqlms/internal/failpoint"
	"pgsqlms/internal/ocf"
)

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

// PreferSelf gives this node the primary's score, and takes it from the old primary. One that
// runs on gets the score of a standby that holds everything. The record, once
// written, makes Pacemaker compute a transition as soon as the promotion is done, often
// before the first monitor of the new primary has given out scores: with the old
// primary's still the highest, it would demote the new one at once. Only the constraint of a
// move keeps it from that, and somebody may take that back meanwhile. So the promotion does not
// end before the scores stand in the CIB.
func (k *Keeper) PreferSelf(ctx context.Context, self string, record *election.Record) {
	ctx, cancel := context.WithTimeout(ctx, timing.AttrdTimeout)
	defer cancel()
	var asked error
	err := parallel.Beside(
		func() { asked = k.lowerOldPrimary(ctx, self, record) },
		func() error {
			if err := k.crm.SetScore(ctx, self, k.req.Instance, election.ScorePrimary); err != nil {
				return err
			}
			return k.Await(ctx, self, election.ScorePrimary)
		})
	failpoint.Hit("promote-preferred")
	if err = errors.Join(err, asked); err != nil {
		k.log.Warnf("Pacemaker may give the promoted role back until this primary's first monitor: %v", err)
	}
}

// lowerOldPrimary leaves any score alone but a primary's: to Pacemaker a node whose
// promotion failed was promoted, too, and may have been banned for it. Where the transition was
// begun anew after the demotion, Pacemaker names no old primary, and the record does.
func (k *Keeper) lowerOldPrimary(ctx context.Context, self string, record *election.Record) error {
	t := k.req.Transition()
	old := t.OldPrimary
	if old == "" && record != nil {
		old = record.Node
	}
	if old == "" || old == self {
		return nil
	}
	scores, err := k.Read(ctx, []string{old})
	if score, ok := scores[old]; err != nil || !ok || score < election.ScorePrimary {
		return err
	}
	if !slices.Contains(t.Voters, old) {
		// Pacemaker would make room for it, when it may run again, by restarting another standby. The CIB is not
		// waited for: the node may be leaving.
		return k.crm.SetScore(ctx, old, k.req.Instance, election.ScoreNotConnected)
	}
	if err := k.crm.SetScore(ctx, old, k.req.Instance, election.ScoreBest); err != nil {
		return err
	}
	return k.Await(ctx, old, election.ScoreBest)
}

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

// RetryPromotion is for an instance whose promotion has failed when no other node had a score. Pacemaker starts it again without
// promoting it, and looks anew only when something changes. So its score does.
func (k *Keeper) RetryPromotion(ctx context.Context) {
	n, self := k.req.Notify, k.req.Node()
	if !slices.Contains(n.Promoted, self) || len(n.Promote) > 0 {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, timing.AttrdTimeout)
	defer cancel()
	scores, err := k.Read(ctx, n.Active)
	if err == nil && scores[self] == election.ScorePrimary && !anyOtherPromotable(scores, self) {
		err = k.crm.SetScore(ctx, self, k.req.Instance, election.ScoreFirstStart)
	}
	if err != nil {
		k.log.Infof("Pacemaker may not try another promotion until the monitors ask for one: %v", err)
	}
}

// Await waits until a score stands in the CIB: by then Pacemaker's coordinator has
// heard of it, or is about to. Should it fire the promotion all the same, that is refused.
func (k *Keeper) Await(ctx context.Context, node string, score int) error {
	ctx, cancel := context.WithTimeout(ctx, timing.AttrdTimeout)
	defer cancel()
	return timing.Poll(ctx, timing.AttrdPollInterval, func() (bool, error) {
		stored, ok, err := k.crm.StoredScore(ctx, node, k.req.Instance)
		return ok && stored == score, err
	})
}

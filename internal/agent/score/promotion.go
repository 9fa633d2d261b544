package score

import (
	"context"
	"errors"
	"slices"

	"pgsqlms/internal/agent/parallel"
	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/election"
	"pgsqlms/internal/failpoint"
)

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

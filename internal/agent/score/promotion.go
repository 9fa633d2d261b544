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

// PreferSelf gives this node the primary's score, lowers the old primary's, and waits until the CIB has them.
//
// Writing the record makes Pacemaker compute a transition as soon as the promotion ends, often before the new primary's first
// monitor. If the old primary's score were still the highest, the new one would be demoted at once. Only the constraint of a
// move prevents that, and somebody may clear it meanwhile.
func (k *Keeper) PreferSelf(ctx context.Context, self string, record *election.Record) {
	ctx, cancel := context.WithTimeout(ctx, timing.AttrdTimeout)
	defer cancel()
	var lowerErr error
	err := parallel.Beside(
		func() { lowerErr = k.lowerOldPrimary(ctx, self, record) },
		func() error {
			if _, err := k.apply(ctx, self, Promoted, unread); err != nil {
				return err
			}
			return k.await(ctx, self, Promoted)
		})
	failpoint.Hit("promote-preferred")
	if err = errors.Join(err, lowerErr); err != nil {
		k.log.Warnf("Pacemaker may give the promoted role back until this primary's first monitor: %v", err)
	}
}

// lowerOldPrimary takes the primary's score from the old primary. If the transition was aborted after the demotion, Pacemaker
// names no old primary, so the record's is taken.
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
	if err != nil {
		return err
	}
	if !slices.Contains(t.Voters, old) { // the CIB is not awaited, because the node may be leaving
		_, err := k.apply(ctx, old, DemotedAndStopped, currentOf(scores, old))
		return err
	}
	if written, err := k.apply(ctx, old, Demoted, currentOf(scores, old)); err != nil || !written {
		return err
	}
	return k.await(ctx, old, Demoted)
}

// RetryPromotion changes this node's score when Pacemaker restarts the only promotable instance without promoting it, as it does
// after a failure. Pacemaker computes a new transition only when something changes. crashed says that the instance had crashed as a
// standby, which is then why its promotion has failed.
func (k *Keeper) RetryPromotion(ctx context.Context, crashed bool) {
	n, self := k.req.Notify, k.req.Node()
	least, wasPromoted := 0, slices.Contains(n.Promoted, self)
	if wasPromoted && !crashed { // a promotion that was refused before it began would be refused again, and use up migration-threshold
		least = election.ScorePrimary
	}
	if restarted := wasPromoted || k.req.StoppedNext() && k.req.NoOtherPrimary(); !restarted || len(n.Promote) > 0 {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, timing.AttrdTimeout)
	defer cancel()
	scores, err := k.Read(ctx, n.Active)
	if err == nil && currentOf(scores, self).atLeast(least) && !anyOtherPromotable(scores, self) {
		_, err = k.Nominate(ctx, self, self, scores)
	}
	if err != nil {
		k.log.Infof("Pacemaker may not try another promotion until the monitors ask for one: %v", err)
	}
}

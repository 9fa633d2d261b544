package score

import (
	"context"
	"errors"
	"slices"

	"pgsqlms/internal/agent/parallel"
	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/election"
	"pgsqlms/internal/sys/failpoint"
	"pgsqlms/internal/sys/runner"
)

// PreferSelf gives this node the primary's score, lowers that of the old primary, if any, and waits until the CIB has
// them. running are the nodes that run an instance.
//
// It follows the writing of the record, which makes Pacemaker compute a transition, often before the new primary has
// scored all nodes. If the old primary's score were still the highest, the new one would be demoted at once. Only the
// constraint of a move prevents that, and somebody may clear it meanwhile.
func (sc *Scorer) PreferSelf(ctx context.Context, self, old string, running []string) {
	ctx, cancel := timing.ForQuery(ctx)
	defer cancel()
	var lowerErr error
	err := parallel.Both(
		func() { lowerErr = sc.lowerOldPrimary(ctx, self, old, running) },
		func() error {
			if _, err := sc.apply(ctx, self, Promoted, unread); err != nil {
				return err
			}
			return sc.awaitBriefly(ctx, self, Promoted)
		})
	failpoint.Hit("promote-preferred")
	if err = errors.Join(err, lowerErr); err != nil {
		sc.Log.Warnf("Pacemaker may give the promoted role back until this primary's next monitor: %v", err)
	}
}

// LowerOldPrimary takes the primary's score from the old primary after this node's promotion has failed. This node's
// score stays.
func (sc *Scorer) LowerOldPrimary(ctx context.Context, self, old string, running []string) {
	ctx, cancel := timing.ForQuery(ctx)
	defer cancel()
	if err := sc.lowerOldPrimary(ctx, self, old, running); err != nil {
		sc.Log.Infof("the old primary may keep its promotion score: %v", err)
	}
}

// lowerOldPrimary takes the primary's score from the old primary.
func (sc *Scorer) lowerOldPrimary(ctx context.Context, self, old string, running []string) error {
	if old == "" || old == self {
		return nil
	}
	scores, err := sc.Read(ctx, []string{old})
	if err != nil {
		return err
	}
	if !slices.Contains(running, old) { // the CIB is not awaited, because the node may be leaving
		_, err := sc.apply(ctx, old, DemotedAndStopped, currentOf(scores, old))
		return err
	}
	if written, err := sc.apply(ctx, old, Demoted, currentOf(scores, old)); err != nil || !written {
		return err
	}
	return sc.awaitBriefly(ctx, old, Demoted)
}

// awaitBriefly is await for a promotion that has succeeded. Clients wait for its end, and attrd writes the score in any
// case.
func (sc *Scorer) awaitBriefly(ctx context.Context, node string, e Event) error {
	return sc.await(runner.WithMaxTimeout(ctx, 0), node, e)
}

// RetryPromotion changes this node's score when Pacemaker restarts the only promotable instance without promoting it,
// as it does after a failure. Pacemaker computes a new transition only when something changes. refused says that
// promote has refused, for a cause that may last.
//
// The score is lowered to 1, if no other node has one. A promotion that was refused before it began is left to the
// monitors, which wait 30 s.
func (sc *Scorer) RetryPromotion(ctx context.Context, refused bool) {
	n, self := sc.Req.Notify, sc.Req.Node()
	least, wasPromoted := 0, slices.Contains(n.Promoted, self)
	if wasPromoted && refused {
		// a promotion that was refused before it began would be refused again, and use up migration-threshold
		least = election.ScorePrimary
	}
	// Both a fencing, the list of stops that a start gets names only the fenced node.
	wasRunning := sc.Req.StoppedNext() || slices.Contains(n.Unpromoted, self)
	if restarted := wasPromoted || wasRunning && sc.Req.NoOtherPrimary(); !restarted || len(n.Promote) > 0 {
		return
	}
	ctx, cancel := timing.Part(ctx, timing.NotificationShare)
	defer cancel()
	scores, err := sc.Read(ctx, n.Active)
	if err == nil && currentOf(scores, self).atLeast(least) && !AnyPromotableBut(scores, self) {
		_, err = sc.Nominate(ctx, self, self, scores)
	}
	if err != nil {
		sc.Log.Infof("Pacemaker may not try another promotion until the monitors ask for one: %v", err)
	}
}

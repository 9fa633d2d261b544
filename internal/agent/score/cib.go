package score

import (
	"context"
	"slices"

	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/election"
)

// A node that was frozen for some seconds takes the others for lost, and may delete their attributes from the CIB when
// it is back (seen on Pacemaker 2.1.5). attrd still has the scores and believes that they are written. Pacemaker then
// demotes the primary, and promotes nobody.

// RewriteLost makes attrd write its attributes again if the CIB, from which Pacemaker chooses, lacks any of the scores.
func (sc *Scorer) RewriteLost(ctx context.Context, scores map[string]int) {
	cib, err := sc.CRM.CIB(ctx)
	if err != nil {
		sc.Log.Infof("it is not known whether the promotion scores stand in the CIB: %v", err)
		return
	}
	for node, score := range scores {
		if stored, found := cib.Score(node, sc.Req.Instance); found && stored == score {
			continue
		}
		sc.Log.Infof("the promotion score of %s is not in the CIB: the attribute manager is told to write it again",
			node)
		if err := sc.CRM.RefreshAttributes(ctx); err != nil {
			sc.Log.Infof("the attribute manager cannot be told: %v", err)
		}
		return
	}
}

// KeepRole restores the score of a primary that is about to be demoted without a successor, if the CIB has lost it.
// Pacemaker then aborts the transition before the demotion.
func (sc *Scorer) KeepRole(ctx context.Context) error {
	n, self := sc.Req.Notify, sc.Req.Node()
	if len(n.Promote) > 0 || !slices.Contains(n.Demote, self) || slices.Contains(n.Stop, self) {
		return nil
	}
	wait, cancel := timing.Part(ctx, timing.DemotionShare)
	defer cancel()
	if _, stored, err := sc.CRM.StoredScore(wait, self, sc.Req.Instance); stored || err != nil {
		return err
	}
	if scores, err := sc.Read(wait, []string{self}); scores[self] != election.ScorePrimary {
		return err
	}
	sc.Log.Infof(
		"the promotion score of this primary is not in the CIB: the attribute manager is told to write it again")
	if err := sc.CRM.RefreshAttributes(wait); err != nil {
		return err
	}
	return sc.await(wait, self, Promoted)
}

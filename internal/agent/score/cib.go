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
func (k *Keeper) RewriteLost(ctx context.Context, scores map[string]int) {
	cib, err := k.CRM.CIB(ctx)
	if err != nil {
		k.Log.Infof("it is not known whether the promotion scores stand in the CIB: %v", err)
		return
	}
	for node, score := range scores {
		if stored, found := cib.Score(node, k.Req.Instance); found && stored == score {
			continue
		}
		k.Log.Infof("the promotion score of %s is not in the CIB: the attribute manager is told to write it again",
			node)
		if err := k.CRM.RefreshAttributes(ctx); err != nil {
			k.Log.Infof("the attribute manager cannot be told: %v", err)
		}
		return
	}
}

// KeepRole restores the score of a primary that is about to be demoted without a successor, if the CIB has lost it.
// Pacemaker then aborts the transition before the demotion.
func (k *Keeper) KeepRole(ctx context.Context) error {
	n, self := k.Req.Notify, k.Req.Node()
	if len(n.Promote) > 0 || !slices.Contains(n.Demote, self) || slices.Contains(n.Stop, self) {
		return nil
	}
	wait, cancel := timing.Part(ctx, timing.DemotionShare)
	defer cancel()
	if _, stored, err := k.CRM.StoredScore(wait, self, k.Req.Instance); stored || err != nil {
		return err
	}
	if scores, err := k.Read(wait, []string{self}); scores[self] != election.ScorePrimary {
		return err
	}
	k.Log.Infof(
		"the promotion score of this primary is not in the CIB: the attribute manager is told to write it again")
	if err := k.CRM.RefreshAttributes(wait); err != nil {
		return err
	}
	return k.await(wait, self, Promoted)
}

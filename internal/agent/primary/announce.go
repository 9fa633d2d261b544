package primary

import (
	"context"
)

// AnnouncePromotion writes to the CIB what this node's promotion has left out: the record of its beginning, and the scores. The first
// monitor calls it. So does the notification before a demotion, which Pacemaker may plan by the old primary's score if the constraint
// of a move is cleared early. The new scores abort that transition.
func (pm *Monitor) AnnouncePromotion(ctx context.Context) {
	if !pm.records.HasUnwrittenPromotion() {
		return
	}
	record, err := pm.records.ReadBriefly(ctx) // which writes it, unless the CIB has a later one
	if err != nil {
		pm.log.Warnf("the CIB does not show this node's promotion yet: %v", err)
		return
	}
	if self := pm.req.Node(); record != nil && record.LastToldToPromote() == self && !pm.server.PromotedAt().IsZero() {
		pm.scores.PreferSelf(ctx, self, record.Node, pm.server.PromotedBy())
	}
}

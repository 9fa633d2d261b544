package primary

import (
	"context"

	"pgsqlms/internal/agent/timing"
	"pgsqlms/metadata"
)

// AwaitFirstStandby holds back a new primary's first monitor until a standby has connected, for timing.NewPrimaryWarmup
// at most. The monitor runs beside the start of the virtual IP, which each of its programs would delay. It does not
// wait if it has nothing to write, or if commits need it to shorten the list.
//
// It waits only if enough standbys run. Pacemaker does not make the virtual IP wait for the monitor, unless the node is
// so loaded that it runs one action at a time (load-threshold).
func (pm *Monitor) AwaitFirstStandby(ctx context.Context) {
	left := timing.NewPrimaryWarmup - pm.Host.Now().Sub(pm.Server.PromotedAt())
	if left <= 0 {
		return
	}
	writes := !pm.DefersWork() || pm.Records.HasUnwrittenPromotion()
	if !writes || !pm.Records.Stored().Record.CanCommitWith(pm.Server.PromotedBy()) {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, min(left, timing.NewPrimaryWarmup))
	defer cancel()
	conn, err := pm.Server.ConnectToPrimary(ctx)
	if err != nil {
		return
	}
	defer conn.Close()
	_ = timing.Poll(ctx, timing.ConnectInterval, func() (bool, error) {
		status, err := conn.Status(ctx)
		return len(status.Synchronous()) > 0 || status.SynchronousStandbyNames == "" && len(status.Standbys) > 0, err
	})
}

// WriteUnwrittenPromotion writes to the CIB what this node's promotion has left out: the record of its beginning, and
// the scores. The first monitor calls it. So does the notification before a demotion, which Pacemaker may plan by the
// old primary's score if the constraint of a move is cleared early. The new scores abort that transition.
//
// A promotion leaves them out only if the stored votes stand in for the record; not with asynchronous replication, nor
// beside PAF. Either write aborts the transition. If the old primary's node is the DC and shuts down, the
// virtual IP would then wait for the next DC. The write before a demotion cancels that demotion, unless the CIB or
// attrd hangs.
func (pm *Monitor) WriteUnwrittenPromotion(ctx context.Context) {
	promoted := !pm.Server.PromotedAt().IsZero()
	// Another action may have reconciled the record, and so written it without the scores.
	unscored := promoted && pm.Req.Action == metadata.Notify && pm.Scores.Last().Verified.IsZero()
	if !unscored && !pm.Records.HasUnwrittenPromotion() {
		return
	}
	if _, err := pm.Records.ReconcileBriefly(ctx); err != nil { // which writes it, or stores a later one
		pm.Log.Infof("the promotion record cannot be read: %v", err)
	}
	self, record := pm.Req.Node(), pm.Records.Stored().Record
	switch {
	case record == nil || record.LastToldToPromote() != self:
	case promoted:
		pm.Scores.PreferSelf(ctx, self, record.Node, pm.Server.PromotedBy())
	default: // the promotion has failed, and the score of a stopped old primary would hold up the next one
		pm.Scores.LowerOldPrimary(ctx, self, record.Node, pm.Req.Transition().Voters)
	}
}

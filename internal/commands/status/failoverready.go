package status

import (
	"slices"

	"pgsqlms/internal/commands/shared/diagnosis"
	"pgsqlms/internal/commands/shared/forecast"
	"pgsqlms/internal/pg/query"
)

// failoverReady reports whether the loss of the primary's node would lead to an automatic promotion: the others keep a
// quorum, a standby can be promoted and could serve, a lost node can be fenced, and the standbys' votes alone locate
// every acknowledged commit.
func failoverReady(d *diagnosis.Diagnosis) bool {
	if !d.Live() || d.Primary == "" || d.Has(diagnosis.FencingOff) || !hasPromotableStandby(d) {
		return false
	}
	loss := forecast.IfLost(d, d.Primary)
	return loss.Outcome == forecast.Failover && !loss.IsObstructed()
}

// mayPromoteUnfit reports whether something is known to keep clients from writing on the next primary.
func mayPromoteUnfit(d *diagnosis.Diagnosis) bool {
	return d.Live() && d.Primary != "" && forecast.IfLost(d, d.Primary).IsObstructed()
}

// hasPromotableStandby reports whether nothing prevents the promotion of at least one standby.
func hasPromotableStandby(d *diagnosis.Diagnosis) bool {
	return slices.ContainsFunc(d.Nodes, func(n diagnosis.Node) bool {
		return n.Name != d.Primary && n.Role == diagnosis.RoleStandby && len(d.PromotionBlockers(n.Name)) == 0
	})
}

// failoverReadyIfKnown returns failoverReady, and whether that is certain. True is not certain without the promotion
// scores, if Corosync has not answered, or if it is unknown whether a standby could serve.
func failoverReadyIfKnown(d *diagnosis.Diagnosis) (ready, known bool) {
	ready = failoverReady(d)
	return ready, d.Live() && (!ready || !d.FromDisk && d.Corosync.Failure() == nil && len(d.ServiceBlockers()) == 0)
}

// writableIfKnown returns writable, and whether that is certain. True is certain only from the primary itself, which
// alone knows whether its commits wait.
func writableIfKnown(d *diagnosis.Diagnosis) (writes, known bool) {
	if !writable(d) {
		return false, d.Live() || d.Primary != ""
	}
	primary := d.ReportOf(d.Primary)
	return true, primary != nil && d.Stall.Failure() == nil &&
		(primary.UnprivilegedRole == "" || primary.SynchronousStandbyNames == "")
}

// writable reports whether clients can write, as far as is known.
func writable(d *diagnosis.Diagnosis) bool {
	return d.Primary != "" && !slices.ContainsFunc(d.Nodes, func(n diagnosis.Node) bool {
		// A server that refuses only this program, as when its socket is gone, does not hang.
		closedToUs := n.Name == d.Node && n.State == diagnosis.StateSilent &&
			(query.IsRefused(d.Local.Err) || query.IsAuth(d.Local.Err))
		return n.Name == d.Primary && n.State != diagnosis.StateRunning && !closedToUs
	}) && !d.Has(diagnosis.CommitsHang) && !d.Has(diagnosis.TwoPrimaries) && !d.HasFullVolume(d.Primary) &&
		!d.LacksVirtualIP()
}

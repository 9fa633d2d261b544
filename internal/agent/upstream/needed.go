package upstream

import (
	"context"
	"slices"

	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/election"
	"pgsqlms/internal/pg/wal"
	"pgsqlms/internal/resource/topology"
)

const isPrimary = "that node is the primary"

// whyDirect returns why a standby that receives timeline t belongs on the primary, however well its upstream works;
// empty if it does not.
//
// Commits come first: a standby leaves the primary only while the other listed standbys are enough, by their promotion
// scores. A managed list drops it only if another standby is spare. Otherwise its name stays, so that it acknowledges
// commits as soon as it is back.
func (r *Router) whyDirect(ctx context.Context, upstream string, t wal.Timeline) string {
	record := r.Records.Stored().Record
	if record == nil {
		return ""
	}
	if record.Node == upstream && record.History.Timeline == t {
		return isPrimary
	}
	if r.followsForeignPrimary() {
		return ""
	}
	all, self := r.Nodes.Last(), r.Req.Node()
	if all.OutranksDirectStandbys(self, record.Node) {
		return "the primary's other standbys have flaws, so a failover needs this one"
	}
	if !record.Synchronous() {
		return ""
	}
	rule := latestRule(record)
	if r.Records.KeepsList() && !all.Node(self).NoSync { // it would be listed when it streams from the primary
		rule.Need = max(rule.Need, r.Conf.SyncSpec.Need)
	} else if !rule.WaitsFor(self) {
		return ""
	}
	ctx, cancel := context.WithTimeout(ctx, timing.StandbyQueryTimeout)
	defer cancel()
	scores, err := r.Scores.Read(ctx, standIns(rule, all, self))
	if err != nil {
		return "it is not known whether commits need this standby"
	}
	for _, s := range scores {
		if !election.Lagged(s) {
			rule.Need--
		}
	}
	if rule.Need > 0 {
		return "commits need this standby"
	}
	return ""
}

// isBanned reports whether this node has the score of a refused promotion, which only the primary takes back.
func (r *Router) isBanned(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(ctx, timing.StandbyQueryTimeout)
	defer cancel()
	scores, _ := r.Scores.Read(ctx, []string{r.Req.Node()})
	return scores[r.Req.Node()] == election.ScoreBanned || scores[r.Req.Node()] == election.ScoreBannedSuspended
}

// latestRule returns the rule by which commits wait, or will after the promotion that has begun.
func latestRule(record *election.Record) election.Rule {
	if n := len(record.Next); n > 0 {
		return record.Next[n-1].Rule
	}
	return record.Sync[0]
}

// standIns returns the listed standbys that self may leave the commits to. Another cascading standby is none, or both
// would leave the primary at once. But each node above self in its chain is one, which in turn does not count on self.
func standIns(rule election.Rule, all topology.Topology, self string) []string {
	var above []string
	for next := all.Node(self).Upstream; next != "" && !slices.Contains(above, next); next = all.Node(next).Upstream {
		above = append(above, next)
	}
	return slices.DeleteFunc(slices.Clone(rule.Listed()), func(name string) bool {
		theirs := all.Node(name).Upstream
		stays := theirs == "" || theirs == rule.Primary || slices.Contains(above, name)
		return name == self || name == rule.Primary || !stays
	})
}

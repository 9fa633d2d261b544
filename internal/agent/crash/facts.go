package crash

import (
	"cmp"
	"context"
	"slices"
	"time"

	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/election"
	"pgsqlms/internal/pg"
)

// A second crash within restartInterval is left to Pacemaker, which may have a better node.
const restartInterval = 5 * time.Minute

// crashedPrimary says whether a start of these files would be a primary's crash recovery.
func (cr *Handler) crashedPrimary(ctx context.Context) (pg.ControlData, bool) {
	if standby, err := cr.db.StandbySignal(); err != nil || standby {
		return pg.ControlData{}, false
	}
	control, err := cr.db.Control(ctx)
	return control, err == nil && control.State == pg.StateInProduction
}

// mayRestart leaves a second crash to Pacemaker, and a start with parameters that the watcher does not have.
func (cr *Handler) mayRestart(m LastMonitor) bool {
	return !cr.server.RestartedWithin(restartInterval) && cmp.Or(m.Parameters.StartsWith, cr.startsWith()) == cr.startsWith()
}

// standbysSuffice says that the cluster can do without this node, which may come back diverged: the election needs no vote of
// its, Pacemaker has a candidate, and enough standbys are left to confirm that one's commits.
func (cr *Handler) standbysSuffice(ctx context.Context, m LastMonitor, s crm.State) bool {
	record, err := election.ParseRecord(m.Record)
	if err != nil || !cr.conf.SyncGuard || !record.PromotedLast(cr.req.Node()) {
		return false
	}
	var voters []string
	for node, score := range m.Scores.Scores {
		if i, _ := s.On(cr.req.Instance, node); score >= 0 && i.Role == crm.RoleUnpromoted && i.Managed && !i.Failed && !i.UnderWay() {
			voters = append(voters, node)
		}
	}
	return record.SettledBy(voters) &&
		!slices.ContainsFunc(record.Sync, func(r election.Rule) bool { return r.Need >= len(voters) }) &&
		slices.ContainsFunc(voters, func(node string) bool { return cr.mayBePromoted(s, node) }) &&
		cr.runThisAgent(ctx, voters)
}

// runThisAgent says that none of the nodes has PAF, which would promote whoever is there.
func (cr *Handler) runThisAgent(ctx context.Context, nodes []string) bool {
	ctx, cancel := context.WithTimeout(ctx, timing.AttrdTimeout)
	defer cancel()
	versions, err := cr.crm.PrivateOfAll(ctx, crm.VersionAttribute(cr.req.Instance))
	return err == nil && !slices.ContainsFunc(nodes, func(node string) bool { return versions[node] == "" })
}

// mayBePromoted says that no constraint speaks against the promoted role on a node.
func (cr *Handler) mayBePromoted(s crm.State, node string) bool {
	i, _ := s.On(cr.req.Instance, node)
	return !slices.ContainsFunc(s.Bans, func(b crm.Ban) bool { return b.Node == node && (b.Resource == i.Clone || b.Resource == i.Resource) })
}

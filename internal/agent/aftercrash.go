package agent

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"pgsqlms/internal/crm"
	"pgsqlms/internal/election"
	"pgsqlms/internal/pg"
	"pgsqlms/metadata"
)

// way is how clients get a primary again after its postmaster was killed.
type way string

const (
	inPlace     way = "in place"     // the watcher starts it again, see recoverInPlace
	byStandby   way = "by a standby" // it stays down until another node is promoted, see handOver
	byPacemaker way = "by Pacemaker" // it is demoted, stopped and started, and votes in the election
)

// How many bytes of WAL there have to be to replay for another node to be the quicker way (docs/performance.md).
const (
	worthAHandover = 200 << 20 // where the standbys' votes are enough
	worthAFailover = 500 << 20 // where Pacemaker starts the crashed instance first
)

// quickestWay is the watcher's choice. The last monitor has left most of what it needs. A wrong choice
// costs time and no commit: a restart in place has its proof, and on the other ways the election has the last word.
func (cr *crashHandler) quickestWay(ctx context.Context, s crm.State) way {
	control, crashed := cr.crashedPrimary(ctx)
	if !crashed || cr.host.IsReplaced() {
		return byPacemaker
	}
	m := cr.readLastMonitor()
	if quickest := cr.wayByReplay(ctx, control, m, s); quickest != inPlace {
		return quickest
	}
	return cr.provedWay(ctx, control, m, s)
}

// wayByReplay chooses by how much there is to replay, and by the parameter after_crash.
func (cr *crashHandler) wayByReplay(ctx context.Context, control pg.ControlData, m lastMonitor, s crm.State) way {
	_, left, err := cr.db.Backlog(ctx, control)
	var handover, restart bool
	switch cmp.Or(m.Parameters.AfterCrash, cr.conf.AfterCrash) {
	case metadata.AfterCrashFailover:
		handover = true
	case metadata.AfterCrashRecover:
		restart = true
	default:
		handover = err == nil && left > worthAHandover
		restart = err == nil && left <= worthAFailover || m.Scores.nobodyFollowed(cr.req.Node())
	}
	if handover && cr.standbysSuffice(ctx, m, s) {
		return byStandby
	}
	if restart && cr.mayRestart(m) {
		return inPlace
	}
	return byPacemaker
}

// provedWay is the restart in place if that loses nothing.
func (cr *crashHandler) provedWay(ctx context.Context, control pg.ControlData, m lastMonitor, s crm.State) way {
	err := cr.server.endOrphans(ctx) // they may still write WAL, and send it
	if err == nil {
		proof := restartProof{self: cr.req.Node(), guard: cr.conf.SyncGuard, record: m.Record}
		err = proveRestart(ctx, cr.db, control, proof, runningStandbys(s, cr.req.Instance, cr.req.Node()))
	}
	if err == nil {
		return inPlace
	}
	cr.log.Warnf("the crashed primary is not started in place: %v", err)
	if errors.Is(err, errWALShort) && cr.standbysSuffice(ctx, m, s) { // it would lose the election, whatever after_crash says
		return byStandby
	}
	return byPacemaker
}

// crashedPrimary says whether a start of these files would be a primary's crash recovery.
func (cr *crashHandler) crashedPrimary(ctx context.Context) (pg.ControlData, bool) {
	if standby, err := cr.db.StandbySignal(); err != nil || standby {
		return pg.ControlData{}, false
	}
	control, err := cr.db.Control(ctx)
	return control, err == nil && control.State == pg.StateInProduction
}

// mayRestart leaves a second crash to Pacemaker, and a start with parameters that the watcher does not have.
func (cr *crashHandler) mayRestart(m lastMonitor) bool {
	return !cr.server.restartedWithin(restartInterval) && cmp.Or(m.Parameters.StartsWith, cr.startsWith()) == cr.startsWith()
}

// startsWith are the parameters that a server is started with, of those that can be changed while it runs.
func (cr *crashHandler) startsWith() string { return cr.conf.BinDir + " " + cr.conf.StartOpts }

// nobodyFollowed says that the primary's last monitor found no standby that could be promoted.
func (s scoreState) nobodyFollowed(self string) bool {
	return len(s.Scores) > 0 && !anyPositiveBeside(s.Scores, self)
}

// standbysSuffice says that the cluster can do without this node, which may come back diverged: the election needs no vote of
// its, Pacemaker has a candidate, and enough standbys are left to confirm that one's commits.
func (cr *crashHandler) standbysSuffice(ctx context.Context, m lastMonitor, s crm.State) bool {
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
func (cr *crashHandler) runThisAgent(ctx context.Context, nodes []string) bool {
	ctx, cancel := context.WithTimeout(ctx, attrdTimeout)
	defer cancel()
	versions, err := cr.crm.PrivateOfAll(ctx, crm.VersionAttribute(cr.req.Instance))
	return err == nil && !slices.ContainsFunc(nodes, func(node string) bool { return versions[node] == "" })
}

// mayBePromoted says that no constraint speaks against the promoted role on a node.
func (cr *crashHandler) mayBePromoted(s crm.State, node string) bool {
	i, _ := s.On(cr.req.Instance, node)
	return !slices.ContainsFunc(s.Bans, func(b crm.Ban) bool { return b.Node == node && (b.Resource == i.Clone || b.Resource == i.Resource) })
}

// crashState has the parameter after_crash and those of startsWith, for the watcher, which may be older than their present values.
type crashState struct {
	AfterCrash string `json:"afterCrash,omitempty"`
	StartsWith string `json:"startsWith,omitempty"`
}

// noteParameters leaves their present values for the watcher.
func (cr *crashHandler) noteParameters() {
	cr.state.update(func(m *crashState) { m.AfterCrash, m.StartsWith = cr.conf.AfterCrash, cr.startsWith() })
}

// lastMonitor is what the primary's last monitor has left in the state file. The watcher outlives many, and reads it anew.
type lastMonitor struct {
	Parameters crashState
	Scores     scoreState
	Record     string
}

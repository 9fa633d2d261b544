package crash

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"pgsqlms/internal/agent/action"
	"pgsqlms/internal/agent/score"
	"pgsqlms/internal/agent/timing"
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
func (cr *Handler) quickestWay(ctx context.Context, s crm.State) way {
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
func (cr *Handler) wayByReplay(ctx context.Context, control pg.ControlData, m LastMonitor, s crm.State) way {
	_, left, err := cr.db.Backlog(ctx, control)
	var handover, restart bool
	switch cmp.Or(m.Parameters.AfterCrash, cr.conf.AfterCrash) {
	case metadata.AfterCrashFailover:
		handover = true
	case metadata.AfterCrashRecover:
		restart = true
	default:
		handover = err == nil && left > worthAHandover
		restart = err == nil && left <= worthAFailover || m.Scores.HadNoCandidate(cr.req.Node())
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
func (cr *Handler) provedWay(ctx context.Context, control pg.ControlData, m LastMonitor, s crm.State) way {
	err := cr.server.EndOrphans(ctx) // they may still write WAL, and send it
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

// startsWith are the parameters that a server is started with, of those that can be changed while it runs.
func (cr *Handler) startsWith() string { return cr.conf.BinDir + " " + cr.conf.StartOpts }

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

// State has the parameter after_crash and those of startsWith, for the watcher, which may be older than their present values.
type State struct {
	AfterCrash string `json:"afterCrash,omitempty"`
	StartsWith string `json:"startsWith,omitempty"`
}

// NoteParameters leaves their present values for the watcher.
func (cr *Handler) NoteParameters() {
	cr.state.Update(func(m *State) { m.AfterCrash, m.StartsWith = cr.conf.AfterCrash, cr.startsWith() })
}

// LastMonitor is what the primary's last monitor has left in the state file. The watcher outlives many, and reads it anew.
type LastMonitor struct {
	Parameters State
	Scores     score.State
	Record     string
}

// ShouldHandOver says whether a start need not wait for the end of the replay, because another node is to be promoted if
// the election allows it.
func (cr *Handler) ShouldHandOver(ctx context.Context, control pg.ControlData) bool {
	n := cr.req.Notify
	if !cr.server.WasPrimary(control.State) || control.State == pg.StateShutDown || !slices.Contains(n.Promote, cr.req.Node()) ||
		len(action.Without(cr.req.Transition().Voters, cr.req.Node())) == 0 {
		return false
	}
	switch cr.conf.AfterCrash {
	case metadata.AfterCrashRecover:
		return false
	case metadata.AfterCrashFailover:
		return true
	}
	_, left, err := cr.db.Backlog(ctx, control)
	if err != nil {
		cr.log.Infof("it is not known how much WAL there is to replay: %v", err)
		return false
	}
	cr.log.Infof("the last primary has crashed and has %d MB of WAL to replay: with more than %d MB another node takes over", left>>20, worthAFailover>>20)
	return left > worthAFailover
}

// IsReplayTooLong is for a primary that PostgreSQL itself has started again after one of its processes crashed. It says whether
// the replay takes so long that another node should take over. Only the rules of synchronous replication prove
// here that one may: otherwise the replay would be begun again for nothing.
func (cr *Handler) IsReplayTooLong(ctx context.Context, segment uint64) (left uint64, long bool) {
	left, err := cr.server.Replay.BytesLeft(ctx, segment)
	if err != nil || cr.conf.AfterCrash == metadata.AfterCrashRecover || !cr.conf.SyncGuard || left <= worthAFailover {
		return left, false
	}
	record, err := cr.records.Read(ctx)
	if err != nil || !record.Synchronous() {
		return left, false
	}
	members, err := cr.crm.Members(ctx)
	if err != nil {
		return left, false
	}
	scores, err := cr.scores.Read(ctx, action.Without(members, cr.req.Node()))
	var ready []string
	for node, score := range scores {
		if score >= 0 {
			ready = append(ready, node)
		}
	}
	return left, err == nil && record.SettledBy(ready)
}

// A second crash within restartInterval is left to Pacemaker, which may have a better node.
const restartInterval = 5 * time.Minute

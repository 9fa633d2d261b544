package crash

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"pgsqlms/internal/agent/action"
	"pgsqlms/internal/crm"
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

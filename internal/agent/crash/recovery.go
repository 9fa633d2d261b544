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
func (h *Handler) quickestWay(ctx context.Context, s crm.State) way {
	control, crashed := h.crashedPrimary(ctx)
	if !crashed || h.host.IsReplaced() {
		return byPacemaker
	}
	m := h.readLastMonitor()
	if quickest := h.wayByReplay(ctx, control, m, s); quickest != inPlace {
		return quickest
	}
	return h.provedWay(ctx, control, m, s)
}

// wayByReplay chooses by how much there is to replay, and by the parameter after_crash.
func (h *Handler) wayByReplay(ctx context.Context, control pg.ControlData, m LastMonitor, s crm.State) way {
	_, left, err := h.db.Backlog(ctx, control)
	var handover, restart bool
	switch cmp.Or(m.Parameters.AfterCrash, h.conf.AfterCrash) {
	case metadata.AfterCrashFailover:
		handover = true
	case metadata.AfterCrashRecover:
		restart = true
	default:
		handover = err == nil && left > worthAHandover
		restart = err == nil && left <= worthAFailover || m.Scores.HadNoCandidate(h.req.Node())
	}
	if handover && h.standbysSuffice(ctx, m, s) {
		return byStandby
	}
	if restart && h.mayRestart(m) {
		return inPlace
	}
	return byPacemaker
}

// provedWay is the restart in place if that loses nothing.
func (h *Handler) provedWay(ctx context.Context, control pg.ControlData, m LastMonitor, s crm.State) way {
	err := h.server.EndOrphans(ctx) // they may still write WAL, and send it
	if err == nil {
		proof := restartProof{self: h.req.Node(), guard: h.conf.SyncGuard, record: m.Record}
		err = proveRestart(ctx, h.db, control, proof, runningStandbys(s, h.req.Instance, h.req.Node()))
	}
	if err == nil {
		return inPlace
	}
	h.log.Warnf("the crashed primary is not started in place: %v", err)
	if errors.Is(err, errWALDamaged) && h.standbysSuffice(ctx, m, s) { // it would lose the election, whatever after_crash says
		return byStandby
	}
	return byPacemaker
}

// ShouldHandOver says whether a start need not wait for the end of the replay, because another node is to be promoted if
// the election allows it.
func (h *Handler) ShouldHandOver(ctx context.Context, control pg.ControlData) bool {
	n := h.req.Notify
	if !h.server.WasPrimary(control.State) || control.State == pg.StateShutDown || !slices.Contains(n.Promote, h.req.Node()) ||
		len(action.Without(h.req.Transition().Voters, h.req.Node())) == 0 {
		return false
	}
	switch h.conf.AfterCrash {
	case metadata.AfterCrashRecover:
		return false
	case metadata.AfterCrashFailover:
		return true
	}
	_, left, err := h.db.Backlog(ctx, control)
	if err != nil {
		h.log.Infof("it is not known how much WAL there is to replay: %v", err)
		return false
	}
	h.log.Infof("the last primary has crashed and has %d MB of WAL to replay: with more than %d MB another node takes over", left>>20, worthAFailover>>20)
	return left > worthAFailover
}

// IsReplayTooLong is for a primary that PostgreSQL itself has started again after one of its processes crashed. It says whether
// the replay takes so long that another node should take over. Only the rules of synchronous replication prove
// here that one may: otherwise the replay would be begun again for nothing.
func (h *Handler) IsReplayTooLong(ctx context.Context, segment uint64) (left uint64, long bool) {
	left, err := h.server.Replay.BytesLeft(ctx, segment)
	if err != nil || h.conf.AfterCrash == metadata.AfterCrashRecover || !h.conf.SyncGuard || left <= worthAFailover {
		return left, false
	}
	record, err := h.records.Read(ctx)
	if err != nil || !record.Synchronous() {
		return left, false
	}
	members, err := h.crm.Members(ctx)
	if err != nil {
		return left, false
	}
	scores, err := h.scores.Read(ctx, action.Without(members, h.req.Node()))
	var ready []string
	for node, score := range scores {
		if score >= 0 {
			ready = append(ready, node)
		}
	}
	return left, err == nil && record.SettledBy(ready)
}

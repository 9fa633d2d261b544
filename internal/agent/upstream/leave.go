package upstream

import (
	"context"

	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/pg/query"
	"pgsqlms/internal/pg/wal"
)

// whyLeave returns why an instance that is led to an upstream should go back to the primary; empty if it should stay.
func (r *Router) whyLeave(ctx context.Context, status query.Status) string {
	switch {
	case !status.InRecovery:
		return "this node is the primary"
	case !status.Streams():
		return "this standby does not stream"
	case r.wanted(ctx) != status.Route.Upstream:
		return "the node's upstream was changed"
	}
	if why := r.whyDirect(ctx, status.Route.Upstream, endOf(status).Timeline); why != "" {
		return why
	}
	timeout := timing.SilentPrimaryTimeout
	if r.lookIsDue() {
		timeout = timing.StandbyQueryTimeout
		if err := r.set(ctx, status.Route); err != nil { // the administrator may have changed primary_conninfo
			return err.Error()
		}
	}
	if r.starves(endOf(status), func(end wal.Position) bool {
		if primary, found := r.askPrimary(ctx, timeout); found {
			return primary.Timeline != end.Timeline || primary.End > end.LSN
		}
		return r.lacksPrimary(ctx)
	}) {
		return "that node sends no more WAL"
	}
	return ""
}

// starves reports whether a whole interval has brought no WAL although some was due. That one rule covers an upstream
// that hangs, is cut off, is halted or has diverged, wherever in a chain. As long as WAL arrives, isDue is not asked.
//
// A monitor that finds no new WAL asks the primary for its position. If WAL was due and the next monitor still finds
// none, the standby starves. The rule needs no information from another agent.
func (r *Router) starves(end wal.Position, isDue func(wal.Position) bool) bool {
	st := r.State.Get()
	stands := end.LSN == st.UpstreamReceived
	if stands && st.UpstreamOwes {
		return true
	}
	owes := stands && isDue(end)
	r.State.Update(func(st *State) { st.UpstreamReceived, st.UpstreamOwes = end.LSN, owes })
	return false
}

// lacksPrimary reports whether Pacemaker says that no node is promoted. An election may then wait for this standby,
// which votes only when it does not stream.
func (r *Router) lacksPrimary(ctx context.Context) bool {
	if r.followsForeignPrimary() {
		return false
	}
	promoted, known := r.Peers.Promoted(ctx, timing.SilentPrimaryTimeout)
	return known && len(promoted) == 0
}

package upstream

import (
	"context"
	"fmt"

	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/pg"
	"pgsqlms/internal/pg/query"
	"pgsqlms/internal/pg/remote"
	"pgsqlms/internal/pg/wal"
)

// join leads a standby that streams from the primary to its upstream, if it has one and nothing speaks against it.
func (r *Router) join(ctx context.Context, status query.Status) {
	route := status.Route
	if route.Upstream = r.wanted(ctx); route.Upstream == "" || !r.lookIsDue() {
		return
	}
	why := r.whyDirect(ctx, route.Upstream, endOf(status).Timeline)
	if why == "" && r.isBanned(ctx) {
		why = "its promotion was refused, and the primary has yet to see it stream"
	}
	if why == "" {
		why = r.whyUnfit(ctx, route, endOf(status))
	}
	if why == "" {
		if err := r.set(ctx, route); err != nil {
			why = err.Error()
			r.Leave(ctx, why) // the file may have been written
		}
	}
	switch why {
	case "":
		r.Log.Infof("primary_conninfo leads to %s, the upstream of this standby", route.Upstream)
	case r.State.Get().UpstreamUnused:
	default:
		r.Log.Infof("this standby streams from the primary instead of %s: %s", route.Upstream, why)
	}
	r.State.Update(func(st *State) { st.UpstreamUnused = why })
}

// whyUnfit returns why the upstream cannot serve a standby whose WAL ends at end; empty if it can. The primary is asked
// last, so that it has all that a faithful upstream has.
func (r *Router) whyUnfit(ctx context.Context, route pg.Route, end wal.Position) string {
	asking, cancel := context.WithTimeout(ctx, timing.StandbyQueryTimeout)
	defer cancel()
	source, err := r.DB.AskUpstream(asking, route, end)
	if err != nil {
		return err.Error()
	}
	if why := objection(source, end); why != "" {
		return why
	}
	primary, found := r.askPrimary(ctx, timing.StandbyQueryTimeout)
	switch {
	case !found:
		return "the primary does not answer"
	case primary.Timeline != source.End.Timeline || primary.End < source.End.LSN:
		return "that node has WAL that the primary lacks"
	}
	return ""
}

// objection returns what an upstream's answer has against streaming from it. Its texts have no LSN, so that each is
// logged once.
func objection(s remote.Source, end wal.Position) string {
	switch {
	case !s.Standby:
		return isPrimary
	case s.End.Timeline != end.Timeline:
		return fmt.Sprintf("found that node on timeline %d, expected %d", s.End.Timeline, end.Timeline)
	case !s.Compared || s.Divergence != nil:
		return "that node has another history"
	case s.End.LSN < end.LSN:
		return "that node has less WAL than this one"
	}
	return s.Refusal
}

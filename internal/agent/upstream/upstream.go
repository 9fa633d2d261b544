package upstream

import (
	"context"
	"time"

	"pgsqlms/internal/agent/action"
	"pgsqlms/internal/agent/peers"
	"pgsqlms/internal/agent/record"
	"pgsqlms/internal/agent/score"
	"pgsqlms/internal/agent/state"
	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/pg"
	"pgsqlms/internal/pg/query"
	"pgsqlms/internal/pg/remote"
	"pgsqlms/internal/pg/wal"
)

// State is this package's part of the state file. Whether the standby cascades is not in it: PostgreSQL knows that.
type State struct {
	// UpstreamLookedAt is when the route was last tried, renewed or left.
	UpstreamLookedAt time.Time `json:"upstreamLooked,omitzero"`

	// UpstreamUnused is the reason for streaming from the primary that was logged last.
	UpstreamUnused string `json:"upstreamUnused,omitempty"`

	// Where the WAL ended at the last monitor of a cascading standby, and whether more was due then.
	UpstreamReceived wal.LSN `json:"upstreamReceived,omitempty"`
	UpstreamOwes     bool    `json:"upstreamOwes,omitempty"`
}

// Router chooses between the primary and the upstream.
type Router struct {
	action.Env
	State   state.Section[State]
	Peers   *peers.View
	Nodes   *peers.TopologyReader
	Scores  *score.Scorer
	Records *record.Recorder
}

// Monitor chooses where an instance streams from. Its WAL receiver must not be halted. No failure here fails the
// monitor.
func (r *Router) Monitor(ctx context.Context, status query.Status) {
	switch {
	case !r.Req.Recurring():
	case status.Route.Primary != r.Conf.RemotePrimary: // SiteFollower is changing the route
	case status.Route.Upstream != "":
		if why := r.whyLeave(ctx, status); why != "" {
			r.leave(ctx, status.Route, why)
		}
	case status.Streams():
		r.join(ctx, status)
	}
}

// Cascades reports whether the configuration leads to an upstream. It reads one file.
func (r *Router) Cascades(ctx context.Context) bool { return r.configured(ctx).Upstream != "" }

// Leave leads a cascading standby back to the primary, whether it runs or not.
func (r *Router) Leave(ctx context.Context, why string) {
	if route := r.configured(ctx); route.Upstream != "" {
		r.leave(ctx, route, why)
	}
}

// Downstream returns the nodes that may stream from this one, by the topology that was read last.
func (r *Router) Downstream() (names []string) {
	for _, n := range r.Nodes.Last() {
		if n.Upstream == r.Req.Node() {
			names = append(names, n.Name)
		}
	}
	return names
}

// configured returns the route in the configuration. If that cannot be read, PostgreSQL cannot read it either.
func (r *Router) configured(ctx context.Context) pg.Route {
	ctx, cancel := context.WithTimeout(ctx, timing.StandbyQueryTimeout)
	defer cancel()
	route, _ := r.DB.Route(ctx)
	return route
}

func (r *Router) leave(ctx context.Context, route pg.Route, why string) {
	from := route.Upstream
	route.Upstream = ""
	if err := r.set(ctx, route); err != nil {
		r.Log.Warnf("primary_conninfo still leads to %s, expected the primary: %v", from, err)
		return
	}
	r.State.Update(func(st *State) { *st = State{UpstreamLookedAt: r.Host.Now(), UpstreamUnused: why} })
	r.Log.Infof("primary_conninfo leads to the primary again, instead of %s: %s", from, why)
}

func (r *Router) set(ctx context.Context, route pg.Route) error {
	ctx, cancel := context.WithTimeout(ctx, timing.StandbyQueryTimeout)
	defer cancel()
	return r.DB.SetRoute(ctx, route)
}

// lookIsDue reports whether this monitor asks the questions that may take long, and notes that. While a monitor runs,
// no notification of a failover begins on this node. The pause also keeps a standby from changing sides all the time.
func (r *Router) lookIsDue() bool {
	return r.State.Due(r.Host, timing.Settled.Span, func(st *State) *time.Time { return &st.UpstreamLookedAt })
}

// wanted returns the node's upstream; empty if it has none.
func (r *Router) wanted(ctx context.Context) string {
	ctx, cancel := context.WithTimeout(ctx, timing.StandbyQueryTimeout)
	defer cancel()
	t, _ := r.Nodes.Recent(ctx) // without an answer the last one holds
	return t.Node(r.Req.Node()).Upstream
}

// askPrimary returns the server that the standby would stream from without its upstream, and whether that is the source
// of its WAL.
func (r *Router) askPrimary(ctx context.Context, timeout time.Duration) (s remote.Server, found bool) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	s, err := r.DB.FirstServer(ctx)
	return s, err == nil && (s.Primary || r.followsForeignPrimary())
}

// followsForeignPrimary reports whether the whole cluster follows a server at another site.
func (r *Router) followsForeignPrimary() bool {
	return r.Conf.RemotePrimary != "" || r.Records.Stored().FollowsForeignPrimary
}

// endOf returns where the WAL of a standby that streams ends. After a restart it has replayed more than it has
// received.
func endOf(status query.Status) wal.Position {
	end := wal.Position{Timeline: status.Receiver.Timeline}
	for _, lsn := range []*wal.LSN{status.Receive, status.Replay} {
		if lsn != nil {
			end.LSN = max(end.LSN, *lsn)
		}
	}
	return end
}

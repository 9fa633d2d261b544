package standby

import (
	"context"
	"time"

	"pgsqlms/internal/agent/action"
	"pgsqlms/internal/agent/config"
	"pgsqlms/internal/agent/diverge"
	"pgsqlms/internal/agent/nodestatus"
	"pgsqlms/internal/agent/peers"
	"pgsqlms/internal/agent/reason"
	"pgsqlms/internal/agent/record"
	"pgsqlms/internal/agent/restart"
	"pgsqlms/internal/agent/score"
	"pgsqlms/internal/agent/server"
	"pgsqlms/internal/agent/slots"
	"pgsqlms/internal/agent/state"
	"pgsqlms/internal/agent/syncrep"
	"pgsqlms/internal/agent/upstream"
	"pgsqlms/internal/agent/vote"
	"pgsqlms/internal/agent/vote/hold"
	"pgsqlms/internal/ocf"
	"pgsqlms/internal/pg"
)

// Monitor finds out why a standby does not stream, and applies a remedy or takes part in an election.
type Monitor struct {
	req        *action.Request
	conf       *config.Config
	log        *ocf.Logger
	db         Postgres
	host       Host
	state      state.Section[State]
	peers      *peers.View
	status     *nodestatus.Reporter
	server     *server.Server
	scores     *score.Keeper
	records    *record.Keeper
	slots      *slots.Manager
	list       *syncrep.Keeper
	upstream   *upstream.Router
	divergence *diverge.Judge
	receiver   *hold.Holder
	voter      *vote.Voter
	restarts   *restart.Planner
}

// New returns the Monitor of one action.
func New(
	req *action.Request, conf *config.Config, log *ocf.Logger, db Postgres, host Host, state state.Section[State],
	peers *peers.View, status *nodestatus.Reporter, server *server.Server, scores *score.Keeper, records *record.Keeper,
	slots *slots.Manager, list *syncrep.Keeper, upstream *upstream.Router, divergence *diverge.Judge, receiver *hold.Holder,
	voter *vote.Voter, restarts *restart.Planner,
) *Monitor {
	return &Monitor{
		req: req, conf: conf, log: log, db: db, host: host, state: state, peers: peers, status: status, server: server,
		scores: scores, records: records, slots: slots, list: list, upstream: upstream, divergence: divergence, receiver: receiver,
		voter: voter, restarts: restarts,
	}
}

// Monitor returns a monitor's result for an instance in recovery.
func (sb *Monitor) Monitor(ctx context.Context, status pg.Status) (ocf.ExitCode, error) {
	deadline := time.Now().Add(sb.state.Get().askTimeout(sb.req.Interval))
	if err := sb.check(ctx, status); err != nil {
		return reason.Refuse(err)
	}
	sb.endCascade(ctx, status, deadline)
	if status.Closed != pg.NotClosed && sb.req.Recurring() {
		sb.status.ShowWarning(ctx)
	}
	switch _, halted := sb.receiver.Current(); {
	case halted:
	case status.Closed != pg.NotClosed: // an upstream is judged by SQL
		sb.upstream.Leave(ctx, "this standby accepts no connections")
	default:
		sb.upstream.Monitor(ctx, status)
	}
	return ocf.Success, nil
}

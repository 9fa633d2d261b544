package standby

import (
	"context"
	"time"

	"pgsqlms/internal/agent/action"
	"pgsqlms/internal/agent/diverge"
	"pgsqlms/internal/agent/nodestatus"
	"pgsqlms/internal/agent/peers"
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
	"pgsqlms/internal/pg/datadir"
	"pgsqlms/internal/pg/query"
)

// Monitor finds out why a standby does not stream, and applies a remedy or takes part in an election.
type Monitor struct {
	action.Env
	State      state.Section[State]
	Peers      *peers.View
	Status     *nodestatus.Reporter
	Server     *server.Server
	Scores     *score.Scorer
	Records    *record.Recorder
	Slots      *slots.Manager
	List       *syncrep.Changer
	Upstream   *upstream.Router
	Divergence *diverge.Detector
	Receiver   *hold.Holder
	Voter      *vote.Voter
	Restarts   *restart.Planner
}

// Monitor monitors an instance in recovery. It also reports whether it has noticed that attrd has lost this node's
// attributes.
func (sb *Monitor) Monitor(ctx context.Context, status query.Status) (attributesLost bool, err error) {
	deadline := time.Now().Add(sb.State.Get().askTimeout(sb.Req.Interval))
	attributesLost = sb.followRecord(ctx, status)
	if err := sb.check(ctx, status); err != nil {
		return attributesLost, err
	}
	sb.endCascade(ctx, status, deadline)
	if status.Closed != datadir.NotClosed && sb.Req.Recurring() {
		sb.Status.ShowWarning(ctx)
	}
	switch _, halted := sb.Receiver.Current(); {
	case halted:
	case status.Closed != datadir.NotClosed: // an upstream is judged by SQL
		sb.Upstream.Leave(ctx, "this standby accepts no connections")
	default:
		sb.Upstream.Monitor(ctx, status)
	}
	return attributesLost, nil
}

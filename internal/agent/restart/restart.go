package restart

import (
	"time"

	"pgsqlms/internal/agent/action"
	"pgsqlms/internal/agent/crash/claim"
	"pgsqlms/internal/agent/nodes"
	"pgsqlms/internal/agent/nodestatus"
	"pgsqlms/internal/agent/server"
	"pgsqlms/internal/agent/state"
	"pgsqlms/internal/background"
	"pgsqlms/internal/ocf"
)

// Planner publishes what a restart would change, and restarts a primary in place on request.
type Planner struct {
	req      *action.Request
	log      *ocf.Logger
	crm      Cluster
	db       Postgres
	host     Host
	state    state.Section[State]
	launcher *background.Launcher
	status   *nodestatus.Reporter
	claim    *claim.Claim
	server   *server.Server
	nodes    *nodes.Reader
}

// New returns the Planner of one action.
func New(
	req *action.Request, log *ocf.Logger, crm Cluster, db Postgres, host Host,
	state state.Section[State], launcher *background.Launcher, status *nodestatus.Reporter, claim *claim.Claim, server *server.Server,
	nodes *nodes.Reader,
) *Planner {
	return &Planner{
		req: req, log: log, crm: crm, db: db, host: host, state: state, launcher: launcher, status: status, claim: claim,
		server: server, nodes: nodes,
	}
}

// State is what the monitors know of the next start.
type State struct {
	NextStart        string    `json:"nextStart,omitempty"`      // the published value
	NextStartChecked time.Time `json:"nextStartLooked,omitzero"` // when a monitor last checked it
	NextProgram      string    `json:"nextProgram,omitempty"`    // the installed binary whose version NextStart has
}

// KeptByStart returns the part of the state that survives a start: the attribute is still published.
func (s State) KeptByStart() State { return State{NextStart: s.NextStart} }

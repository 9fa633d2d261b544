package restart

import (
	"time"

	"pgsqlms/internal/agent/action"
	"pgsqlms/internal/agent/background"
	"pgsqlms/internal/agent/crash/claim"
	"pgsqlms/internal/agent/nodestatus"
	"pgsqlms/internal/agent/server"
	"pgsqlms/internal/agent/state"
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
}

// New returns the Planner of one action.
func New(
	req *action.Request, log *ocf.Logger, crm Cluster, db Postgres, host Host,
	state state.Section[State], launcher *background.Launcher, status *nodestatus.Reporter, claim *claim.Claim, server *server.Server,
) *Planner {
	return &Planner{
		req: req, log: log, crm: crm, db: db, host: host, state: state, launcher: launcher, status: status, claim: claim,
		server: server,
	}
}

// State is what the other nodes were told of the next start, and when it was last looked for, see monitor.
type State struct {
	NextStart       string    `json:"nextStart,omitempty"`
	NextStartLooked time.Time `json:"nextStartLooked,omitzero"`
	NextProgram     string    `json:"nextProgram,omitempty"` // the installed file of which NextStart has the version
}

func (s State) KeptByStart() State { return State{NextStart: s.NextStart} }

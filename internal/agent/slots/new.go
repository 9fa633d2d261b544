package slots

import (
	"pgsqlms/internal/agent/action"
	"pgsqlms/internal/agent/config"
	"pgsqlms/internal/agent/score"
	"pgsqlms/internal/agent/server"
	"pgsqlms/internal/agent/state"
	"pgsqlms/internal/ocf"
)

// Manager creates, advances and drops the slots.
type Manager struct {
	req    *action.Request
	conf   *config.Config
	log    *ocf.Logger
	crm    Cluster
	db     Postgres
	host   Host
	state  state.Section[State]
	server *server.Server
	scores *score.Keeper
}

// New returns the Manager of one action.
func New(
	req *action.Request, conf *config.Config, log *ocf.Logger, crm Cluster, db Postgres, host Host,
	state state.Section[State], server *server.Server, scores *score.Keeper,
) *Manager {
	return &Manager{
		req: req, conf: conf, log: log, crm: crm, db: db, host: host, state: state, server: server, scores: scores,
	}
}

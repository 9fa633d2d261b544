package score

import (
	"pgsqlms/internal/agent/action"
	"pgsqlms/internal/agent/config"
	"pgsqlms/internal/agent/server"
	"pgsqlms/internal/agent/state"
	"pgsqlms/internal/ocf"
)

// Keeper reads and writes the scores of all nodes.
type Keeper struct {
	req    *action.Request
	conf   *config.Config
	log    *ocf.Logger
	crm    Cluster
	host   Host
	state  state.Section[State]
	server *server.Server
}

// New returns the Keeper of one action.
func New(
	req *action.Request, conf *config.Config, log *ocf.Logger, crm Cluster, host Host, state state.Section[State],
	server *server.Server,
) *Keeper {
	return &Keeper{req: req, conf: conf, log: log, crm: crm, host: host, state: state, server: server}
}

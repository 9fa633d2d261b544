package promotion

import (
	"pgsqlms/internal/agent/action"
	"pgsqlms/internal/agent/config"
	"pgsqlms/internal/agent/server"
	"pgsqlms/internal/agent/state"
	"pgsqlms/internal/ocf"
)

// Promoter carries out a promotion on this node's instance.
type Promoter struct {
	req    *action.Request
	conf   *config.Config
	log    *ocf.Logger
	db     Postgres
	host   Host
	state  state.Section[State]
	server *server.Server
}

// New returns the Promoter of one action.
func New(
	req *action.Request, conf *config.Config, log *ocf.Logger, db Postgres, host Host, state state.Section[State],
	server *server.Server,
) *Promoter {
	return &Promoter{req: req, conf: conf, log: log, db: db, host: host, state: state, server: server}
}

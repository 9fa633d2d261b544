package judge

import (
	"pgsqlms/internal/agent/action"
	"pgsqlms/internal/agent/config"
	"pgsqlms/internal/agent/server"
	"pgsqlms/internal/agent/state"
	"pgsqlms/internal/agent/validate"
	"pgsqlms/internal/ocf"
)

// Judge gathers the facts for decide, and counts the monitors without an answer.
type Judge struct {
	req       *action.Request
	conf      *config.Config
	log       *ocf.Logger
	crm       Cluster
	db        Postgres
	state     state.Section[State]
	server    *server.Server
	validator *validate.Validator
}

// New returns the Judge of one action.
func New(
	req *action.Request, conf *config.Config, log *ocf.Logger, crm Cluster, db Postgres, state state.Section[State],
	server *server.Server, validator *validate.Validator,
) *Judge {
	return &Judge{
		req: req, conf: conf, log: log, crm: crm, db: db, state: state, server: server, validator: validator,
	}
}

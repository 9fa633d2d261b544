package storage

import (
	"pgsqlms/internal/agent/action"
	"pgsqlms/internal/agent/config"
	"pgsqlms/internal/agent/nodestatus"
	"pgsqlms/internal/agent/record"
	"pgsqlms/internal/agent/score"
	"pgsqlms/internal/agent/server"
	"pgsqlms/internal/agent/state"
	"pgsqlms/internal/ocf"
)

// Checker compares what consecutive monitors see of the storage.
type Checker struct {
	req     *action.Request
	conf    *config.Config
	log     *ocf.Logger
	db      Postgres
	host    Host
	state   state.Section[State]
	dir     *state.Dir
	status  *nodestatus.Reporter
	server  *server.Server
	scores  *score.Keeper
	records *record.Keeper
}

// New returns the Watch of one action.
func New(
	req *action.Request, conf *config.Config, log *ocf.Logger, db Postgres, host Host, state state.Section[State],
	dir *state.Dir, status *nodestatus.Reporter, server *server.Server, scores *score.Keeper, records *record.Keeper,
) *Checker {
	return &Checker{
		req: req, conf: conf, log: log, db: db, host: host, state: state, dir: dir, status: status, server: server,
		scores: scores, records: records,
	}
}

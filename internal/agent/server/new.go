package server

import (
	"pgsqlms/internal/agent/action"
	"pgsqlms/internal/agent/config"
	"pgsqlms/internal/agent/crash/claim"
	"pgsqlms/internal/agent/state"
	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/ocf"
	"pgsqlms/internal/pg"
)

// Server is this node's PostgreSQL.
type Server struct {
	req   *action.Request
	conf  *config.Config
	log   *ocf.Logger
	db    Postgres
	open  func(pg.Config) system.Postgres
	host  Host
	state state.Section[State]
	dir   *state.Dir
	claim *claim.Claim

	handover bool // the start need not wait for the end of the replay
	replays  bool // the instance that was started accepts no connections yet, and makes progress
}

// New returns the Server of one action.
func New(
	req *action.Request, conf *config.Config, log *ocf.Logger, db Postgres, open func(pg.Config) system.Postgres,
	host Host, state state.Section[State], dir *state.Dir, claim *claim.Claim,
) *Server {
	return &Server{
		req: req, conf: conf, log: log, db: db, open: open, host: host, state: state, dir: dir, claim: claim,
	}
}

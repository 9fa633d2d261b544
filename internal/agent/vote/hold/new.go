package hold

import (
	"pgsqlms/internal/agent/action"
	"pgsqlms/internal/agent/background"
	"pgsqlms/internal/agent/diverge"
	"pgsqlms/internal/agent/record"
	"pgsqlms/internal/agent/server"
	"pgsqlms/internal/agent/state"
	"pgsqlms/internal/agent/vote/ballot"
	"pgsqlms/internal/ocf"
)

// Holder halts the WAL receiver, and lets it go on.
type Holder struct {
	req        *action.Request
	log        *ocf.Logger
	crm        Cluster
	db         Postgres
	host       Host
	launcher   *background.Launcher
	dir        *state.Dir
	server     *server.Server
	records    *record.Keeper
	divergence *diverge.Judge
	ballots    *ballot.Box
}

// New returns the Holder of one action.
func New(
	req *action.Request, log *ocf.Logger, crm Cluster, db Postgres, host Host, launcher *background.Launcher,
	dir *state.Dir, server *server.Server, records *record.Keeper, divergence *diverge.Judge, ballots *ballot.Box,
) *Holder {
	return &Holder{
		req: req, log: log, crm: crm, db: db, host: host, launcher: launcher, dir: dir, server: server, records: records,
		divergence: divergence, ballots: ballots,
	}
}

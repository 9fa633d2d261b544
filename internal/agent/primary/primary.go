package primary

import (
	"pgsqlms/internal/agent/action"
	"pgsqlms/internal/agent/config"
	"pgsqlms/internal/agent/record"
	"pgsqlms/internal/agent/score"
	"pgsqlms/internal/agent/server"
	"pgsqlms/internal/agent/syncrep"
	"pgsqlms/internal/agent/vote/ballot"
	"pgsqlms/internal/ocf"
)

// Monitor keeps the scores and the record up to date, and shuts down a primary that has been replaced.
type Monitor struct {
	req     *action.Request
	conf    *config.Config
	log     *ocf.Logger
	crm     Cluster
	db      Postgres
	host    Host
	server  *server.View
	scores  *score.Keeper
	records *record.Keeper
	list    *syncrep.Keeper
	ballots *ballot.Box
}

// New returns the Monitor of one action.
func New(
	req *action.Request, conf *config.Config, log *ocf.Logger, crm Cluster, db Postgres, host Host,
	server *server.View, scores *score.Keeper, records *record.Keeper, list *syncrep.Keeper, ballots *ballot.Box,
) *Monitor {
	return &Monitor{
		req: req, conf: conf, log: log, crm: crm, db: db, host: host, server: server, scores: scores, records: records,
		list: list, ballots: ballots,
	}
}

package ballot

import (
	"pgsqlms/internal/agent/action"
	"pgsqlms/internal/agent/archive"
	"pgsqlms/internal/agent/config"
	"pgsqlms/internal/agent/journal"
	"pgsqlms/internal/agent/peers"
	"pgsqlms/internal/agent/record"
	"pgsqlms/internal/agent/score"
	"pgsqlms/internal/agent/server"
	"pgsqlms/internal/agent/state"
	"pgsqlms/internal/ocf"
)

// Box is the votes of all nodes.
type Box struct {
	req     *action.Request
	conf    *config.Config
	log     *ocf.Logger
	crm     Cluster
	db      Postgres
	host    Host
	state   state.Section[State]
	journal *journal.Journal
	peers   *peers.View
	server  *server.Server
	scores  *score.Keeper
	records *record.Keeper
	archive *archive.Keeper
}

// New returns the Box of one action.
func New(
	req *action.Request, conf *config.Config, log *ocf.Logger, crm Cluster, db Postgres, host Host,
	state state.Section[State], journal *journal.Journal, peers *peers.View, server *server.Server, scores *score.Keeper,
	records *record.Keeper, archive *archive.Keeper,
) *Box {
	return &Box{
		req: req, conf: conf, log: log, crm: crm, db: db, host: host, state: state, journal: journal, peers: peers,
		server: server, scores: scores, records: records, archive: archive,
	}
}

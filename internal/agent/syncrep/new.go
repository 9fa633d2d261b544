package syncrep

import (
	"pgsqlms/internal/agent/action"
	"pgsqlms/internal/agent/config"
	"pgsqlms/internal/agent/peers"
	"pgsqlms/internal/agent/record"
	"pgsqlms/internal/agent/score"
	"pgsqlms/internal/agent/server"
	"pgsqlms/internal/agent/state"
	"pgsqlms/internal/ocf"
)

// Keeper changes the list of synchronous standbys in an order that loses no commit.
type Keeper struct {
	req     *action.Request
	conf    *config.Config
	log     *ocf.Logger
	crm     Cluster
	db      Postgres
	host    Host
	state   state.Section[State]
	peers   *peers.View
	server  *server.Server
	scores  *score.Keeper
	records *record.Keeper
}

// New returns the Keeper of one action.
func New(
	req *action.Request, conf *config.Config, log *ocf.Logger, crm Cluster, db Postgres, host Host,
	state state.Section[State], peers *peers.View, server *server.Server, scores *score.Keeper, records *record.Keeper,
) *Keeper {
	return &Keeper{
		req: req, conf: conf, log: log, crm: crm, db: db, host: host, state: state, peers: peers, server: server,
		scores: scores, records: records,
	}
}

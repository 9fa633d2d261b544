package agent

import (
	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/ocf"
)

type listKeeper struct {
	req     *request
	conf    *config
	log     *ocf.Logger
	crm     system.Cluster
	db      system.Postgres
	host    system.Host
	state   section[syncrepState]
	peers   *peerView
	server  *serverControl
	scores  *scoreKeeper
	records *recordKeeper
}

func newListKeeper(
	req *request, conf *config, log *ocf.Logger, crm system.Cluster, db system.Postgres, host system.Host,
	state section[syncrepState], peers *peerView, server *serverControl, scores *scoreKeeper, records *recordKeeper,
) *listKeeper {
	return &listKeeper{
		req: req, conf: conf, log: log, crm: crm, db: db, host: host, state: state, peers: peers, server: server,
		scores: scores, records: records,
	}
}

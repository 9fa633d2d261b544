package agent

import (
	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/ocf"
)

type ballotBox struct {
	req     *request
	conf    *config
	log     *ocf.Logger
	crm     system.Cluster
	db      system.Postgres
	host    system.Host
	state   section[ballotState]
	journal *journal
	peers   *peerView
	server  *serverControl
	scores  *scoreKeeper
	records *recordKeeper
	archive *archiveKeeper
}

func newBallotBox(
	req *request, conf *config, log *ocf.Logger, crm system.Cluster, db system.Postgres, host system.Host,
	state section[ballotState], journal *journal, peers *peerView, server *serverControl, scores *scoreKeeper,
	records *recordKeeper, archive *archiveKeeper,
) *ballotBox {
	return &ballotBox{
		req: req, conf: conf, log: log, crm: crm, db: db, host: host, state: state, journal: journal, peers: peers,
		server: server, scores: scores, records: records, archive: archive,
	}
}

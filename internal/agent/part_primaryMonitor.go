package agent

import (
	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/ocf"
)

type primaryMonitor struct {
	req     *request
	conf    *config
	log     *ocf.Logger
	crm     system.Cluster
	db      system.Postgres
	host    system.Host
	server  *serverControl
	scores  *scoreKeeper
	records *recordKeeper
	list    *listKeeper
	ballots *ballotBox
}

func newPrimaryMonitor(
	req *request, conf *config, log *ocf.Logger, crm system.Cluster, db system.Postgres, host system.Host,
	server *serverControl, scores *scoreKeeper, records *recordKeeper, list *listKeeper, ballots *ballotBox,
) *primaryMonitor {
	return &primaryMonitor{
		req: req, conf: conf, log: log, crm: crm, db: db, host: host, server: server, scores: scores, records: records,
		list: list, ballots: ballots,
	}
}

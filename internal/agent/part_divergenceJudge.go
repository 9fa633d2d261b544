package agent

import (
	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/ocf"
)

type divergenceJudge struct {
	req      *request
	conf     *config
	log      *ocf.Logger
	crm      system.Cluster
	db       system.Postgres
	host     system.Host
	state    section[divergeState]
	journal  *journal
	launcher *launcher
	peers    *peerView
	status   *statusReporter
	server   *serverControl
	scores   *scoreKeeper
	records  *recordKeeper
}

func newDivergenceJudge(
	req *request, conf *config, log *ocf.Logger, crm system.Cluster, db system.Postgres, host system.Host,
	state section[divergeState], journal *journal, launcher *launcher, peers *peerView, status *statusReporter,
	server *serverControl, scores *scoreKeeper, records *recordKeeper,
) *divergenceJudge {
	return &divergenceJudge{
		req: req, conf: conf, log: log, crm: crm, db: db, host: host, state: state, journal: journal, launcher: launcher,
		peers: peers, status: status, server: server, scores: scores, records: records,
	}
}

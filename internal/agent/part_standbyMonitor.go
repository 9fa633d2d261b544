package agent

import (
	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/ocf"
)

type standbyMonitor struct {
	req        *request
	conf       *config
	log        *ocf.Logger
	db         system.Postgres
	host       system.Host
	state      section[standbyState]
	peers      *peerView
	status     *statusReporter
	server     *serverControl
	scores     *scoreKeeper
	records    *recordKeeper
	slots      *slotManager
	list       *listKeeper
	divergence *divergenceJudge
	receiver   *receiverHold
	voter      *electionVoter
	restarts   *plannedRestart
}

func newStandbyMonitor(
	req *request, conf *config, log *ocf.Logger, db system.Postgres, host system.Host, state section[standbyState],
	peers *peerView, status *statusReporter, server *serverControl, scores *scoreKeeper, records *recordKeeper,
	slots *slotManager, list *listKeeper, divergence *divergenceJudge, receiver *receiverHold, voter *electionVoter,
	restarts *plannedRestart,
) *standbyMonitor {
	return &standbyMonitor{
		req: req, conf: conf, log: log, db: db, host: host, state: state, peers: peers, status: status, server: server,
		scores: scores, records: records, slots: slots, list: list, divergence: divergence, receiver: receiver,
		voter: voter, restarts: restarts,
	}
}

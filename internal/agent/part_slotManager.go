package agent

import (
	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/ocf"
)

type slotManager struct {
	req    *request
	conf   *config
	log    *ocf.Logger
	crm    system.Cluster
	db     system.Postgres
	host   system.Host
	state  section[slotsState]
	server *serverControl
	scores *scoreKeeper
}

func newSlotManager(
	req *request, conf *config, log *ocf.Logger, crm system.Cluster, db system.Postgres, host system.Host,
	state section[slotsState], server *serverControl, scores *scoreKeeper,
) *slotManager {
	return &slotManager{
		req: req, conf: conf, log: log, crm: crm, db: db, host: host, state: state, server: server, scores: scores,
	}
}

package agent

import (
	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/ocf"
)

type plannedRestart struct {
	req      *request
	log      *ocf.Logger
	crm      system.Cluster
	db       system.Postgres
	host     system.Host
	state    section[restartState]
	launcher *launcher
	status   *statusReporter
	claim    *deathClaim
	server   *serverControl
}

func newPlannedRestart(
	req *request, log *ocf.Logger, crm system.Cluster, db system.Postgres, host system.Host,
	state section[restartState], launcher *launcher, status *statusReporter, claim *deathClaim, server *serverControl,
) *plannedRestart {
	return &plannedRestart{
		req: req, log: log, crm: crm, db: db, host: host, state: state, launcher: launcher, status: status, claim: claim,
		server: server,
	}
}

package agent

import (
	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/ocf"
)

type crashHandler struct {
	req             *request
	conf            *config
	log             *ocf.Logger
	crm             system.Cluster
	db              system.Postgres
	host            system.Host
	state           section[crashState]
	dir             *runFiles
	claim           *deathClaim
	server          *serverControl
	scores          *scoreKeeper
	records         *recordKeeper
	readLastMonitor func() lastMonitor
}

func newCrashHandler(
	req *request, conf *config, log *ocf.Logger, crm system.Cluster, db system.Postgres, host system.Host,
	state section[crashState], dir *runFiles, claim *deathClaim, server *serverControl, scores *scoreKeeper,
	records *recordKeeper, readLastMonitor func() lastMonitor,
) *crashHandler {
	return &crashHandler{
		req: req, conf: conf, log: log, crm: crm, db: db, host: host, state: state, dir: dir, claim: claim, server: server,
		scores: scores, records: records, readLastMonitor: readLastMonitor,
	}
}

package agent

import (
	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/ocf"
)

type monitorJudge struct {
	req       *request
	conf      *config
	log       *ocf.Logger
	crm       system.Cluster
	db        system.Postgres
	state     section[judgeState]
	server    *serverControl
	validator *configValidator
}

func newMonitorJudge(
	req *request, conf *config, log *ocf.Logger, crm system.Cluster, db system.Postgres, state section[judgeState],
	server *serverControl, validator *configValidator,
) *monitorJudge {
	return &monitorJudge{
		req: req, conf: conf, log: log, crm: crm, db: db, state: state, server: server, validator: validator,
	}
}

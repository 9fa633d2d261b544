package agent

import (
	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/ocf"
)

type scoreKeeper struct {
	req    *request
	conf   *config
	log    *ocf.Logger
	crm    system.Cluster
	host   system.Host
	state  section[scoreState]
	server *serverControl
}

func newScoreKeeper(
	req *request, conf *config, log *ocf.Logger, crm system.Cluster, host system.Host, state section[scoreState],
	server *serverControl,
) *scoreKeeper {
	return &scoreKeeper{req: req, conf: conf, log: log, crm: crm, host: host, state: state, server: server}
}

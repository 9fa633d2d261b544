package agent

import (
	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/ocf"
)

type promotionDriver struct {
	req    *request
	conf   *config
	log    *ocf.Logger
	db     system.Postgres
	host   system.Host
	state  section[promotionState]
	server *serverControl
}

func newPromotionDriver(
	req *request, conf *config, log *ocf.Logger, db system.Postgres, host system.Host, state section[promotionState],
	server *serverControl,
) *promotionDriver {
	return &promotionDriver{req: req, conf: conf, log: log, db: db, host: host, state: state, server: server}
}

package agent

import (
	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/ocf"
	"pgsqlms/internal/pg"
)

type serverControl struct {
	req   *request
	conf  *config
	log   *ocf.Logger
	db    system.Postgres
	open  func(pg.Config) system.Postgres
	host  system.Host
	state section[serverState]
	dir   *runFiles
	claim *deathClaim

	handover bool // the start need not wait for the end of the replay
	replays  bool // the instance that was started accepts no connections yet, and makes progress
}

func newServerControl(
	req *request, conf *config, log *ocf.Logger, db system.Postgres, open func(pg.Config) system.Postgres,
	host system.Host, state section[serverState], dir *runFiles, claim *deathClaim,
) *serverControl {
	return &serverControl{
		req: req, conf: conf, log: log, db: db, open: open, host: host, state: state, dir: dir, claim: claim,
	}
}

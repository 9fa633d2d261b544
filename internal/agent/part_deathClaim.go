package agent

import (
	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/ocf"
)

type deathClaim struct {
	req      *request
	log      *ocf.Logger
	db       system.Postgres
	host     system.Host
	launcher *launcher
	dir      *runFiles
}

func newDeathClaim(
	req *request, log *ocf.Logger, db system.Postgres, host system.Host, launcher *launcher, dir *runFiles,
) *deathClaim {
	return &deathClaim{req: req, log: log, db: db, host: host, launcher: launcher, dir: dir}
}

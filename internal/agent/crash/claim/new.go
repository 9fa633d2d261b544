package claim

import (
	"pgsqlms/internal/agent/action"
	"pgsqlms/internal/agent/background"
	"pgsqlms/internal/agent/state"
	"pgsqlms/internal/ocf"
)

// Claim is the right to handle the postmaster's death.
type Claim struct {
	req      *action.Request
	log      *ocf.Logger
	db       Postgres
	host     Host
	launcher *background.Launcher
	dir      *state.Dir
}

// New returns the Claim of one action.
func New(
	req *action.Request, log *ocf.Logger, db Postgres, host Host, launcher *background.Launcher, dir *state.Dir,
) *Claim {
	return &Claim{req: req, log: log, db: db, host: host, launcher: launcher, dir: dir}
}

package validate

import (
	"pgsqlms/internal/agent/action"
	"pgsqlms/internal/agent/config"
	"pgsqlms/internal/agent/system"
)

// Validator runs the checks of validate-all and start.
type Validator struct {
	req  *action.Request
	conf *config.Config
	crm  system.Cluster
	db   system.Postgres
}

// New returns the Validator of one action.
func New(req *action.Request, conf *config.Config, crm system.Cluster, db system.Postgres) *Validator {
	return &Validator{req: req, conf: conf, crm: crm, db: db}
}

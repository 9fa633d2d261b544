package validate

import (
	"pgsqlms/internal/agent/action"
	"pgsqlms/internal/agent/config"
)

// Validator runs the checks of validate-all and start.
type Validator struct {
	req  *action.Request
	conf *config.Config
	crm  Cluster
	db   Postgres
}

// New returns the Validator of one action.
func New(req *action.Request, conf *config.Config, crm Cluster, db Postgres) *Validator {
	return &Validator{req: req, conf: conf, crm: crm, db: db}
}

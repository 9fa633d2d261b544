package agent

import "pgsqlms/internal/agent/system"

type configValidator struct {
	req  *request
	conf *config
	crm  system.Cluster
	db   system.Postgres
}

func newConfigValidator(req *request, conf *config, crm system.Cluster, db system.Postgres) *configValidator {
	return &configValidator{req: req, conf: conf, crm: crm, db: db}
}

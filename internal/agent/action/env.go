package action

import (
	"pgsqlms/internal/agent/pacemaker"
	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/ocf"
)

// Env is what every part of the agent works with during one action. It holds no part of the agent, so that the other
// fields of a part show all that it depends on.
type Env struct {
	Req  *Request
	Conf *Config
	Log  *ocf.Logger
	CRM  pacemaker.Client
	DB   system.Postgres
	Host system.Host
}

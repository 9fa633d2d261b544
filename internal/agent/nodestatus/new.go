package nodestatus

import (
	"pgsqlms/internal/agent/action"
	"pgsqlms/internal/agent/state"
	"pgsqlms/internal/ocf"
)

// Reporter writes the node's status and version attributes, and gives a monitor its degraded result.
type Reporter struct {
	req     *action.Request
	log     *ocf.Logger
	crm     Cluster
	host    Host
	program string
	state   state.Section[State]

	storageWarning string // what is wrong with the primary's storage; empty for nothing
	warning        string // what is wrong with the way on which the instance is asked; empty for nothing
}

// New returns the Reporter of one action.
func New(
	req *action.Request, log *ocf.Logger, crm Cluster, host Host, program string, state state.Section[State],
) *Reporter {
	return &Reporter{req: req, log: log, crm: crm, host: host, program: program, state: state}
}

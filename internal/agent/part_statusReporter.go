package agent

import (
	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/ocf"
)

type statusReporter struct {
	req     *request
	log     *ocf.Logger
	crm     system.Cluster
	host    system.Host
	program string
	state   section[nodestatusState]

	storageWarning string // what is wrong with the primary's storage; empty for nothing
	warning        string // what is wrong with the way on which the instance is asked; empty for nothing
}

func newStatusReporter(
	req *request, log *ocf.Logger, crm system.Cluster, host system.Host, program string, state section[nodestatusState],
) *statusReporter {
	return &statusReporter{req: req, log: log, crm: crm, host: host, program: program, state: state}
}

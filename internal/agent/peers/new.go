package peers

import (
	"pgsqlms/internal/agent/action"
	"pgsqlms/internal/ocf"
)

// View asks Pacemaker about the resource's instances.
type View struct {
	req *action.Request
	log *ocf.Logger
	crm Cluster
}

// New returns the View of one action.
func New(req *action.Request, log *ocf.Logger, crm Cluster) *View {
	return &View{req: req, log: log, crm: crm}
}

package agent

import (
	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/ocf"
)

type peerView struct {
	req *request
	log *ocf.Logger
	crm system.Cluster
}

func newPeerView(req *request, log *ocf.Logger, crm system.Cluster) *peerView {
	return &peerView{req: req, log: log, crm: crm}
}

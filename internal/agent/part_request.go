package agent

import (
	"context"

	"pgsqlms/internal/ocf"
)

// request is Pacemaker's request for one action, with what follows from it.
type request struct {
	ocf.Request
	names     nodeNamer
	knownNode string // cached by nodeName
}

// nodeNamer asks the cluster for the local node's name.
type nodeNamer interface {
	NodeName(ctx context.Context) (string, error)
}

func newRequest(r ocf.Request, names nodeNamer) *request {
	return &request{Request: r, names: names, knownNode: r.Node()}
}

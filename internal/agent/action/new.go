package action

import (
	"context"

	"pgsqlms/internal/ocf"
)

// Request is Pacemaker's request for one action, with what follows from it.
type Request struct {
	ocf.Request
	names     nodeNamer
	knownNode string // cached by NodeName
}

// nodeNamer asks the cluster for the local node's name.
type nodeNamer interface {
	NodeName(ctx context.Context) (string, error)
}

func New(r ocf.Request, names nodeNamer) *Request {
	return &Request{Request: r, names: names, knownNode: r.Node()}
}

package action

import (
	"context"
	"errors"
	"fmt"
	"time"

	"pgsqlms/internal/agent/reason"
	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/command"
	"pgsqlms/internal/ocf"
	"pgsqlms/internal/pg"
	"pgsqlms/internal/wal"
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

// Attribute returns the full name of one of the resource's private node attributes.
func (rq *Request) Attribute(name string) string { return name + "-" + rq.Instance }

// NodeName is this node's name in the cluster: from Pacemaker, or asked for where a
// person runs the action.
func (rq *Request) NodeName(ctx context.Context) (string, error) {
	if rq.knownNode != "" {
		return rq.knownNode, nil
	}
	name, err := rq.names.NodeName(ctx)
	if err != nil {
		return "", reason.ClusterTools.Because(err)
	}
	rq.knownNode = name
	return name, nil
}

// CachedNodeName returns what NodeName has found before.
func (rq *Request) CachedNodeName() string { return rq.knownNode }

// FinalContext is a context for writing to the cluster's attributes at the end of an action, when the
// action's own context may have ended.
func (rq *Request) FinalContext(ctx context.Context) (context.Context, context.CancelFunc) {
	return context.WithTimeout(context.WithoutCancel(ctx), min(timing.MonitorQueryTimeout, time.Until(rq.Deadline)))
}

// SoftenIfLate takes a refusal back that comes from the end of the action's time, or from a
// program that did not come to its end for another reason: what could not be found out is
// no reason to ban the node.
func (rq *Request) SoftenIfLate(err error) error {
	var refused *ocf.Error
	switch {
	case !errors.As(err, &refused):
		return err
	case pg.IsTimeout(err):
		return reason.CheckTimedOut.Because(refused.Err, rq.Timeout)
	case errors.Is(err, command.ErrNotRun):
		return reason.CheckNotRun.Because(refused.Err)
	}
	return err
}

// FormatPosition is a position as PostgreSQL's own messages have it.
func FormatPosition(p wal.Position) string {
	return fmt.Sprintf("%s on timeline %d", p.LSN, p.Timeline)
}

package action

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"pgsqlms/internal/agent/reason"
	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/ocf"
	"pgsqlms/internal/pg/query"
	"pgsqlms/internal/pg/wal"
	"pgsqlms/internal/sys/runner"
)

// Request is Pacemaker's request for one action, with what can be derived from it.
type Request struct {
	ocf.Request
	cluster  system.Cluster
	nodeName string // cached by NodeName

	StopsInDoubt bool // the transition may stop more instances than the lists say; see peers.CompleteStops
}

// New returns the Request of one action.
func New(req ocf.Request, cluster system.Cluster) *Request {
	return &Request{Request: req, cluster: cluster, nodeName: req.Node()}
}

// Attribute returns the full name of one of the resource's private node attributes.
func (r *Request) Attribute(name string) string { return name + "-" + r.Instance }

// NodeName returns this node's name in the cluster. Pacemaker passes it; when a person runs the action, the cluster is
// asked.
func (r *Request) NodeName(ctx context.Context) (string, error) {
	if r.nodeName != "" {
		return r.nodeName, nil
	}
	name, err := r.cluster.NodeName(ctx)
	if err != nil {
		return "", reason.ClusterTools.Because(err)
	}
	r.nodeName = name
	return name, nil
}

// CachedNodeName returns the node's name without asking the cluster. It is empty if that is not known yet.
func (r *Request) CachedNodeName() string { return r.nodeName }

// NameNodeIn puts this node's name into the remedy of an action that a person has run, to which Pacemaker passes none.
func (r *Request) NameNodeIn(ctx context.Context, err error) {
	refused, is := errors.AsType[*ocf.Error](err)
	if !is || r.Node() != "" || !strings.Contains(refused.Help, "NODE") {
		return
	}
	ctx, cancel := r.FinalContext(ctx)
	defer cancel()
	if name, err := r.NodeName(ctx); err == nil { // otherwise the placeholder stays
		refused.Help = ocf.Fill(refused.Help, "", name)
	}
}

// FinalContext returns a context for writing attributes at the end of an action, when ctx may have expired.
func (r *Request) FinalContext(ctx context.Context) (context.Context, context.CancelFunc) {
	return context.WithTimeout(context.WithoutCancel(ctx), min(timing.MonitorQueryTimeout, time.Until(r.Deadline)))
}

// SoftenIfLate turns a refusal into a soft error if it was caused by a timeout, or by a program that could not run to
// its end. A check that could not be made is no reason to ban the node.
func (r *Request) SoftenIfLate(err error) error {
	var refused *ocf.Error
	switch {
	case !errors.As(err, &refused):
		return err
	case query.IsTimeout(err):
		return reason.CheckTimedOut.Because(refused.Err, r.Timeout)
	case errors.Is(err, runner.ErrNotRun):
		return reason.CheckNotRun.Because(refused.Err)
	}
	return err
}

// FormatPosition formats a WAL position as PostgreSQL's own messages do.
func FormatPosition(p wal.Position) string {
	return fmt.Sprintf("%s on timeline %d", p.LSN, p.Timeline)
}

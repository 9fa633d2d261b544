package action

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"pgsqlms/internal/agent/reason"
	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/command"
	"pgsqlms/internal/ocf"
	"pgsqlms/internal/pg"
	"pgsqlms/internal/wal"
)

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

// UnansweredInterval is how long after one monitor that PostgreSQL does not answer the next one has
// waited for it: Pacemaker begins an interval when the monitor before has ended.
func (rq *Request) UnansweredInterval() time.Duration {
	if rq.Interval <= 0 {
		return 0
	}
	return rq.Interval + rq.AnswerTimeout()
}

// AnswerTimeout is how long a monitor waits for PostgreSQL.
func (rq *Request) AnswerTimeout() time.Duration {
	return time.Duration(timing.AnswerShare * (1 - ocf.Margin) * float64(rq.Timeout))
}

// MonitorsFor is that number at the interval of this monitor.
func (rq *Request) MonitorsFor(l timing.Debounce) int { return l.MonitorsAt(rq.Interval) }

// FormatPosition is a position as PostgreSQL's own messages have it.
func FormatPosition(p wal.Position) string {
	return fmt.Sprintf("%s on timeline %d", p.LSN, p.Timeline)
}

// FinalContext is a context for writing to the cluster's attributes at the end of an action, when the
// action's own context may have ended.
func (rq *Request) FinalContext(ctx context.Context) (context.Context, context.CancelFunc) {
	return context.WithTimeout(context.WithoutCancel(ctx), min(timing.MonitorQueryTimeout, time.Until(rq.Deadline)))
}

// MonitorsPerSettled is how many monitors there are in settled's time.
func (rq *Request) MonitorsPerSettled() int { return rq.MonitorsFor(timing.Settled) - 1 }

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

// VersionAtLeast compares a dotted version with a lowest one.
func VersionAtLeast(version string, lowest []int) bool {
	parts := strings.Split(version, ".")
	for i, want := range lowest {
		if i >= len(parts) {
			return false
		}
		got, err := strconv.Atoi(parts[i])
		if err != nil || got < want {
			return false
		}
		if got > want {
			return true
		}
	}
	return true
}

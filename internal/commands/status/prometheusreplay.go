package status

import (
	"strings"
	"time"

	"pgsqlms/internal/commands/shared/diagnosis"
	"pgsqlms/internal/text/console"
)

// The replay lag above which monitoring warns. The rules in docs/monitoring.md have the same limits.
const (
	maxReplayLag      = time.Minute // beyond a standby's delay; twice the default of max_standby_streaming_delay
	maxReplayLagBytes = 256 << 20   // of a standby without a delay
)

// replayLag is how far a standby's replay is behind the primary. What is nil is unknown.
type replayLag struct {
	bytes   *uint64
	seconds *float64
	delay   float64 // recovery_min_apply_delay, in seconds
}

func replayLagOf(d *diagnosis.Diagnosis, n diagnosis.Node) replayLag {
	lag := replayLag{seconds: n.BehindSeconds, delay: n.Description.DelaySeconds}
	if n.LagBytes != nil && n.ToReplayBytes != nil {
		lag.bytes = new(*n.LagBytes + *n.ToReplayBytes)
	}
	switch report := d.ReportOf(n.Name); {
	case lag.bytes != nil && *lag.bytes == 0:
		lag.seconds = new(0.0)
	case lag.seconds == nil:
	case *lag.seconds == 0: // it has replayed all that it has, which says nothing of what it lacks
		lag.seconds = nil
	case lag.delay == 0 || *lag.seconds <= lag.delay:
	// PostgreSQL's figures include the idle time before the commit that waits. Only the standby knows if that is due.
	case report == nil:
		lag.seconds = nil
	case report.WithinDelay:
		lag.seconds = &lag.delay
	}
	return lag
}

// maxSeconds returns the limit for this standby.
func (l replayLag) maxSeconds() float64 { return l.delay + maxReplayLag.Seconds() }

func (l replayLag) isTooLong() bool { return l.seconds != nil && *l.seconds > l.maxSeconds() }

func (l replayLag) isTooLarge() bool {
	return l.delay == 0 && l.bytes != nil && *l.bytes > maxReplayLagBytes
}

func (l replayLag) String() string {
	var known []string
	if l.bytes != nil {
		known = append(known, console.Bytes(*l.bytes))
	}
	if l.seconds != nil {
		known = append(known, console.Duration(time.Duration(*l.seconds*float64(time.Second))))
	}
	return "its replay is " + strings.Join(known, ", ") + " behind"
}

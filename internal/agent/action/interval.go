package action

import (
	"time"

	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/ocf"
)

// AnswerTimeout returns how long a monitor waits for PostgreSQL.
func (r *Request) AnswerTimeout() time.Duration {
	return time.Duration(timing.AnswerShare * (1 - ocf.Margin) * float64(r.Timeout))
}

// UnansweredInterval returns the time from one monitor to the next while PostgreSQL does not answer. Pacemaker begins
// an interval only when the previous monitor has ended.
func (r *Request) UnansweredInterval() time.Duration {
	if r.Interval <= 0 {
		return 0
	}
	return r.Interval + r.AnswerTimeout()
}

// MonitorsFor returns how many monitors in a row d takes at this monitor's interval.
func (r *Request) MonitorsFor(d timing.Debounce) int { return d.MonitorsAt(r.Interval) }

package action

import (
	"time"

	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/ocf"
)

// AnswerTimeout is how long a monitor waits for PostgreSQL.
func (rq *Request) AnswerTimeout() time.Duration {
	return time.Duration(timing.AnswerShare * (1 - ocf.Margin) * float64(rq.Timeout))
}

// UnansweredInterval is how long after one monitor that PostgreSQL does not answer the next one has
// waited for it: Pacemaker begins an interval when the monitor before has ended.
func (rq *Request) UnansweredInterval() time.Duration {
	if rq.Interval <= 0 {
		return 0
	}
	return rq.Interval + rq.AnswerTimeout()
}

// MonitorsFor is that number at the interval of this monitor.
func (rq *Request) MonitorsFor(l timing.Debounce) int { return l.MonitorsAt(rq.Interval) }

// MonitorsPerSettled is how many monitors there are in settled's time.
func (rq *Request) MonitorsPerSettled() int { return rq.MonitorsFor(timing.Settled) - 1 }

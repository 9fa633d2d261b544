package timing

import (
	"time"
)

// Debounce is how long monitors must find the same condition before it is acted on: at least Monitors in a row, and for
// at least Span. With a short interval the time decides, because most trouble passes by itself. With a long one the
// number decides, because one observation proves little.
//
// These decisions wait for one:
//   - Settled: a standby's trouble is shown; the score of a stopped instance is ignored while no primary answers; a
//     standby that waits for another timeline is restarted.
//   - Hangs: a PostgreSQL that runs and does not answer has failed, and so has a primary whose storage hangs.
//   - In package standby: an unreachable primary is shown; all scores are ignored, because no primary answers and
//     Pacemaker has promoted no node; the standbys continue without the missing votes.
//   - In package judge: a primary's storage is shown to hang.
type Debounce struct {
	Monitors int
	Span     time.Duration // from the first monitor to the last
}

// MonitorsAt returns how many monitors in a row it takes at this interval, or Monitors if there is no interval.
func (d Debounce) MonitorsAt(interval time.Duration) int {
	if interval <= 0 {
		return d.Monitors
	}
	return max(d.Monitors, 1+int((d.Span+interval-1)/interval))
}

// CountIf returns a count of consecutive monitors after one more, which has found the condition or not.
func CountIf(condition bool, count int) int {
	if condition {
		return count + 1
	}
	return 0
}

// Hangs is how long a running PostgreSQL may fail to answer before it counts as hung: three times the suggested timeout
// of a monitor. A loaded machine is slow for a while, and a restart would not make it faster.
var Hangs = Debounce{Monitors: 3, Span: 30 * time.Second}

// Settled is how long a condition must last before it is shown. Every change of a node's status makes Pacemaker compute
// a transition, and a failover passes by itself.
var Settled = Debounce{Monitors: 2, Span: 15 * time.Second}

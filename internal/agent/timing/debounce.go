package timing

import (
	"time"
)

// Debounce is how long monitors must find the same before it is acted on: at least so many of them in
// a row, and for at least so long. With a short interval the time counts, because most trouble passes by itself. With a
// long one the number counts, because a single look proves little.
type Debounce struct {
	Monitors int
	Span     time.Duration // from the first look to the last
}

// MonitorsAt is the number of monitors in a row that it takes at this interval. Without an interval it is the least.
func (l Debounce) MonitorsAt(every time.Duration) int {
	if every <= 0 {
		return l.Monitors
	}
	return max(l.Monitors, 1+int((l.Span+every-1)/every))
}

// Hangs is how long monitors may go without an answer from a PostgreSQL that is up, before it
// counts as hung. A loaded machine is slow for a while; a restart would not make it faster.
// They have no answer for three times the timeout that is recommended.
var Hangs = Debounce{Monitors: 3, Span: 30 * time.Second}

var (
	// Settled is how long monitors must find the same before it is shown, as every change
	// of a node's status makes Pacemaker compute a transition, and a failover passes by
	// itself; unreachable is the same for a primary that cannot be reached at all, as there
	// is none during a failover.
	Settled = Debounce{Monitors: 2, Span: 15 * time.Second}
)

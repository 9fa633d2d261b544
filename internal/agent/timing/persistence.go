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

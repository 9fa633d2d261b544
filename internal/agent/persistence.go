package agent

import "time"

// debounce is how long monitors must find the same before it is acted on: at least so many of them in
// a row, and for at least so long. With a short interval the time counts, because most trouble passes by itself. With a
// long one the number counts, because a single look proves little.
type debounce struct {
	looks int
	span  time.Duration // from the first look to the last
}

// in is the number of monitors in a row that it takes at this interval. Without an interval it is the least.
func (l debounce) in(every time.Duration) int {
	if every <= 0 {
		return l.looks
	}
	return max(l.looks, 1+int((l.span+every-1)/every))
}

// monitorsFor is that number at the interval of this monitor.
func (rq *request) monitorsFor(l debounce) int { return l.in(rq.Interval) }

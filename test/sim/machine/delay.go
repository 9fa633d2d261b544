package machine

import (
	"sync"
	"time"
)

// delays measures the time that faults have added to the work of the nodes. Delays that overlap count once.
type delays struct {
	mu           sync.Mutex // the goroutines of a process begin calls at the same time
	total, until time.Duration
}

// Delay notes that a fault holds up some work for d, from now on. It returns d.
func (w *World) Delay(d time.Duration) time.Duration {
	if d <= 0 {
		return d
	}
	w.delays.mu.Lock()
	defer w.delays.mu.Unlock()
	now := w.Elapsed()
	if end := now + d; end > w.delays.until {
		w.delays.total += end - max(now, w.delays.until)
		w.delays.until = end
	}
	return d
}

// Delayed returns for how much of the elapsed time a fault has held up some work.
func (w *World) Delayed() time.Duration {
	w.delays.mu.Lock()
	defer w.delays.mu.Unlock()
	return w.delays.total - max(0, w.delays.until-w.Elapsed())
}

// UnderLoad returns how long the node needs for work that begins now, and that takes d on an idle node.
func (n *Node) UnderLoad(d time.Duration) time.Duration {
	return d + n.World.Delay(d*time.Duration(n.Slowdown-1))
}

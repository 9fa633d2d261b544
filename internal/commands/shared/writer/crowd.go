package writer

import (
	"context"
	"fmt"
	"net"
	"slices"
	"time"
)

// Crowd is an ordinary application. Its connections have a driver's default settings: no timeout for a query, and no
// keepalive. Each has a query in flight most of the time, and connects again after any error.
type Crowd []*Writer

const (
	crowdWork    = 100 * time.Millisecond
	crowdRate    = 1000 // rows a second of all connections together, at most
	crowdRetry   = 200 * time.Millisecond
	crowdConnect = 10 * time.Second // pgJDBC's default; libpq has none
	never        = 24 * time.Hour

	// crowdWait is how long after another client's first commit a connection counts as hanging. It covers an attempt to
	// connect that has just begun.
	crowdWait = 2 * crowdConnect
)

// StartCrowd starts connections with the address, the login, the ids and the epoch of config.
func StartCrowd(config Config, size int) (Crowd, error) {
	config = config.withDefaults()
	work := max(crowdWork, time.Duration(size)*time.Second/crowdRate)
	config.Work, config.Every, config.Retry, config.Stagger = work, work, crowdRetry, 0
	config.ConnectTimeout, config.StatementTimeout = crowdConnect, never
	dial := config.Dial
	config.Dial = func(ctx context.Context, network, address string) (net.Conn, error) {
		conn, err := dial(ctx, network, address)
		if tcp, ok := conn.(*net.TCPConn); ok {
			_ = tcp.SetKeepAlive(false) // which Go turns on
		}
		return conn, err
	}
	var crowd Crowd
	for n := range size {
		config.Name = fmt.Sprintf("default-%d", n+1)
		w, err := Start(config)
		if err != nil {
			return nil, err // the first one, since they differ only in their names
		}
		crowd = append(crowd, w)
		time.Sleep(work / time.Duration(size)) // in step, all would meet a fault in the same state
	}
	return crowd, nil
}

// AwaitAcks waits until each connection has had a row acknowledged that was sent after the instant.
func (c Crowd) AwaitAcks(ctx context.Context, after time.Time) error {
	for _, w := range c {
		if _, err := w.AwaitAck(ctx, after); err != nil {
			hanging := slices.DeleteFunc(slices.Clone(c), func(w *Writer) bool { return w.HasAckAfter(after) })
			return fmt.Errorf("%d of %d connections with default settings do not write; last answer: %s",
				len(hanging), len(c), w.LastAnswer())
		}
	}
	return nil
}

// AwaitRecovery waits until each connection writes from now on, and fails if one hangs.
func (c Crowd) AwaitRecovery(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, crowdWait)
	defer cancel()
	return c.AwaitAcks(ctx, time.Now())
}

// Stop ends all connections, and returns their histories.
func (c Crowd) Stop() (histories []History) {
	for _, w := range c {
		w.cancel()
		w.abort()
	}
	for _, w := range c {
		histories = append(histories, w.Stop())
	}
	return histories
}

// LongestGap returns the longest WriteGap of any of the histories.
func LongestGap(histories []History, fault time.Time) (longest Gap) {
	for _, h := range histories {
		if gap := WriteGap(h, h.At(fault)); gap.Length() > longest.Length() {
			longest = gap
		}
	}
	return longest
}

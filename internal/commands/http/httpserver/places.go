package httpserver

import (
	"errors"
	"net"
	"slices"
	"sync"
	"syscall"
	"time"
)

const (
	// maxClients limits the open connections. Load balancers and monitoring need fewer.
	maxClients = 256

	// grace is how long a connection keeps its place in any case, so that a burst of checks is answered in full.
	grace = 50 * time.Millisecond

	// acceptRetry is the pause after a failed accept, as when no file descriptor is free.
	acceptRetry = 50 * time.Millisecond
)

// places holds the open connections. If all are taken, a new connection gets the place of the one that has waited
// longest for its client: to begin a request, to finish it, or to read the answer.
type places struct {
	mu    sync.Mutex
	taken []*client // in the order in which they began to wait
}

// client is a connection with a place.
type client struct {
	net.Conn
	places  *places
	since   time.Time // when it began to wait for the client
	working bool      // the client waits for its answer instead
}

// admit gives a connection a place, unless all are in use.
func (p *places) admit(c *client) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if len(p.taken) >= maxClients {
		n := slices.IndexFunc(p.taken, func(one *client) bool { return !one.working })
		if n < 0 || time.Since(p.taken[n].since) < grace {
			return false
		}
		_ = p.taken[n].Conn.Close()
		p.taken = slices.Delete(p.taken, n, n+1)
	}
	c.since, p.taken = time.Now(), append(p.taken, c)
	return true
}

// remove frees the place of a connection, and reports whether it had one. The caller holds the lock.
func (p *places) remove(c *client) bool {
	n := slices.Index(p.taken, c)
	if n >= 0 {
		p.taken = slices.Delete(p.taken, n, n+1)
	}
	return n >= 0
}

func (p *places) areFree() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return len(p.taken) == 0
}

// setWorking notes whether an answer is being made. Meanwhile the connection keeps its place.
func (c *client) setWorking(is bool) {
	p := c.places
	p.mu.Lock()
	defer p.mu.Unlock()
	if c.working != is && p.remove(c) {
		c.working, c.since, p.taken = is, time.Now(), append(p.taken, c)
	}
}

// Write sends an answer, for which a client may take long.
func (c *client) Write(text []byte) (int, error) {
	c.setWorking(false)
	return c.Conn.Write(text)
}

func (c *client) Close() error {
	c.places.mu.Lock()
	defer c.places.mu.Unlock()
	c.places.remove(c)
	return c.Conn.Close()
}

// door is a listener whose connections take places.
type door struct {
	net.Listener
	places *places
}

// next returns the next connection. It fails only if the socket has stopped listening.
func (d door) next() (*client, error) {
	for {
		conn, err := d.Accept()
		if errors.Is(err, net.ErrClosed) || errors.Is(err, syscall.EINVAL) {
			return nil, err
		}
		if err != nil {
			time.Sleep(acceptRetry)
			continue
		}
		c := &client{Conn: conn, places: d.places}
		for !d.places.admit(c) { // each answer is made in a bounded time
			time.Sleep(pollInterval)
		}
		return c, nil
	}
}

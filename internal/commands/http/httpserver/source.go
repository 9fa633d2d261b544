package httpserver

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"syscall"
	"time"

	"pgsqlms/internal/text/secret"
)

// A user who can read the CIB can also write it, and so run any program as root on every node. The process that reads
// requests from the network therefore has no privileges. It asks a root process over a Unix socket, which accepts two
// queries and reveals nothing that the HTTP answers do not need. So the socket can be open to every user.

// sourceWait bounds the wait for the source's reply.
const sourceWait = 10 * time.Second

// maxQuery limits the size of a query, in bytes.
const maxQuery = 1 << 10

// sourceQuery is the only message that an unprivileged process can send to the source.
type sourceQuery struct {
	Resource string `json:"resource"` // empty for the default
	Metrics  bool   `json:"metrics"`  // false for a snapshot
}

// reply is the source's answer.
type reply struct {
	Snapshot Snapshot `json:"look"`
	Metrics  string   `json:"metrics,omitempty"`
	Error    string   `json:"error,omitempty"`
}

// Remote is the source at a Unix socket.
type Remote struct {
	Socket   string
	Resource string
}

// Snapshot asks the source for its snapshot. Each part carries its own time.
func (s Remote) Snapshot(ctx context.Context) (Snapshot, error) {
	r, err := s.ask(ctx, sourceQuery{Resource: s.Resource})
	return r.Snapshot, err
}

// Metrics asks the source for its metrics.
func (s Remote) Metrics(ctx context.Context) (string, error) {
	r, err := s.ask(ctx, sourceQuery{Resource: s.Resource, Metrics: true})
	return r.Metrics, err
}

func (s Remote) ask(ctx context.Context, q sourceQuery) (reply, error) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), sourceWait)
	defer cancel()
	r, err := s.exchange(ctx, q)
	if errors.Is(err, io.EOF) || errors.Is(err, syscall.ECONNRESET) || errors.Is(err, syscall.EPIPE) {
		// its lifetime ended, and systemd starts the next one
		r, err = s.exchange(ctx, q)
	}
	switch {
	case err != nil:
		return reply{}, fmt.Errorf("pgsqlms-http-source.socket does not answer: %w", err)
	case r.Error != "":
		return reply{}, errors.New(r.Error)
	}
	return r, nil
}

func (s Remote) exchange(ctx context.Context, q sourceQuery) (r reply, err error) {
	var dialer net.Dialer
	conn, err := dialer.DialContext(ctx, "unix", s.Socket)
	if err != nil {
		return r, err
	}
	defer conn.Close()
	deadline, _ := ctx.Deadline()
	_ = conn.SetDeadline(deadline)
	if err = json.NewEncoder(conn).Encode(q); err == nil {
		err = json.NewDecoder(io.LimitReader(conn, maxSnapshot)).Decode(&r)
	}
	return r, err
}

// Sources finds the source for a resource's name, which comes from a process that is not trusted.
type Sources func(ctx context.Context, resource string) (Source, error)

// SupplyForSystemd serves Remote's queries on the socket that systemd has passed, for systemdLife. passed is false if
// there is none.
func SupplyForSystemd(ctx context.Context, environment []string, sources Sources) (passed bool, err error) {
	return serveForSystemd(ctx, environment, eachConn(sources.serveConn))
}

// eachConn returns the protocol that calls talk for each connection.
func eachConn(talk func(context.Context, *client)) protocol {
	return func(ctx context.Context, d door) error {
		for {
			c, err := d.next()
			if err != nil {
				return err
			}
			go func() {
				defer c.Close()
				talk(ctx, c)
			}()
		}
	}
}

// serveConn answers the single query of a connection.
func (find Sources) serveConn(ctx context.Context, conn *client) {
	_ = conn.SetReadDeadline(time.Now().Add(requestWait))
	_ = conn.SetWriteDeadline(time.Now().Add(requestWait + answerWait))
	var q sourceQuery
	if json.NewDecoder(io.LimitReader(conn, maxQuery)).Decode(&q) != nil {
		return
	}
	conn.setWorking(true)
	r, err := find.answer(context.WithoutCancel(ctx), q)
	if err != nil {
		r = reply{Error: err.Error()}
	}
	if text, err := json.Marshal(r); err == nil {
		_, _ = conn.Write(secret.HideJSON(text)) // a standby's name may contain a password
	}
}

func (find Sources) answer(ctx context.Context, q sourceQuery) (r reply, err error) {
	source, err := find(ctx, q.Resource)
	if err != nil {
		return r, err
	}
	if q.Metrics {
		r.Metrics, err = source.Metrics(ctx)
		return r, err
	}
	l, err := source.Snapshot(ctx)
	c := l.Cluster
	// without the resource's parameters, which may hold a secret
	r.Snapshot = Snapshot{Database: l.Database, Cluster: Cluster{
		Asked: c.Asked, Node: c.Node, Resource: c.Resource, Confirms: c.Confirms, Quorum: c.Quorum,
		Maintenance: c.Maintenance, Leaving: c.Leaving,
		NoLoadBalance: c.NoLoadBalance, Delayed: c.Delayed, StandbySite: c.StandbySite,
	}}
	return r, err
}

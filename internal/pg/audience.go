package pg

import (
	"context"
	"strconv"
)

// Listener is who receives WAL from this instance, by the process that sends it.
type Listener struct {
	PID     int
	Name    string // application_name: a standby of the cluster calls itself by its node's name
	Address string // empty for a Unix socket
	User    string
	Slot    string // by which it receives, if by one
	Logical bool   // a subscription, or what else decodes the WAL
}

const walSendersSQL = `SELECT r.pid, r.application_name, pg_catalog.host(r.client_addr), r.usename, s.slot_name, s.slot_type = 'logical'
FROM pg_catalog.pg_stat_replication AS r LEFT JOIN pg_catalog.pg_replication_slots AS s ON s.active_pid = r.pid`

// Audience returns all who receive WAL from the instance. A server that shuts down waits for them and tells nobody any more who
// they are: so it is asked before.
func (i *Instance) Audience(ctx context.Context) ([]Listener, error) {
	c, err := i.Connect(ctx)
	if err != nil {
		return nil, err
	}
	defer c.Close()
	return c.Audience(ctx)
}

// Audience asks over this connection who receives WAL from the server.
func (c *Conn) Audience(ctx context.Context) ([]Listener, error) {
	return c.queryWALSenders(ctx, walSendersSQL)
}

func (c *Conn) queryWALSenders(ctx context.Context, sql string) ([]Listener, error) {
	tables, err := c.query(ctx, sql)
	if err != nil || len(tables) != 1 {
		return nil, err
	}
	var all []Listener
	for _, r := range tables[0] {
		pid, err := strconv.Atoi(r.text(0))
		if err != nil {
			return nil, err
		}
		all = append(all, Listener{PID: pid, Name: r.text(1), Address: r.text(2), User: r.text(3), Slot: r.text(4), Logical: r.bool(5)})
	}
	return all, nil
}

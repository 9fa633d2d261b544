package remote

import (
	"context"

	"pgsqlms/internal/pg/conninfo"
	"pgsqlms/internal/pg/query"
)

// CheckupAt runs Conn.Checkup on another node's server; see ConnectRemote.
func (cl *Client) CheckupAt(ctx context.Context, at conninfo.Conninfo) (query.Checkup, error) {
	c, err := cl.ConnectRemote(ctx, at)
	if err != nil {
		return query.Checkup{}, err
	}
	defer c.Close()
	return c.Checkup(ctx)
}

// TryReplication opens a replication connection to another server as this instance's WAL receiver would, and returns
// that server's system identifier. It briefly uses a WAL sender, but no slot.
func (cl *Client) TryReplication(ctx context.Context, at conninfo.Conninfo) (string, error) {
	c, err := cl.ConnectReplication(ctx, at)
	if err != nil {
		return "", err
	}
	defer c.Close()
	system, _, err := c.Identify(ctx)
	return system, err
}

// ReportAt returns the report of another server.
func (cl *Client) ReportAt(ctx context.Context, c conninfo.Conninfo) (query.Report, error) {
	conn, err := cl.ConnectRemote(ctx, c)
	if err != nil {
		return query.Report{}, err
	}
	defer conn.Close()
	return conn.Report(ctx)
}

// WaitsAt queries the Waits of another node's server; see ConnectRemote.
func (cl *Client) WaitsAt(ctx context.Context, at conninfo.Conninfo) (query.Waits, error) {
	c, err := cl.ConnectRemote(ctx, at)
	if err != nil {
		return query.Waits{}, err
	}
	defer c.Close()
	return c.Waits(ctx)
}

package query

import (
	"context"
	"strconv"
	"time"
)

// A primary renews its lease by a question to a standby, and a fence agent reads there when the last one came; see
// package lease. An advisory lock orders the two: no question is granted between the agent's last look and the end of
// the session.

// leaseLock is the key of that lock: "pgsqlms" in ASCII.
const leaseLock = "31638942913424755"

// RenewLease gives this session the application_name, and reports whether the standby grants the lease. With the empty
// name, the session stands for no lease any longer.
func (c *Conn) RenewLease(ctx context.Context, name string) (granted bool, err error) {
	r, err := c.Single(ctx, "SELECT pg_catalog.pg_try_advisory_xact_lock_shared("+leaseLock+") AND "+
		"pg_catalog.pg_is_in_recovery(), pg_catalog.set_config('application_name', "+Literal(name)+", false)", 2)
	return err == nil && r.Bool(0), err
}

// LeaseSession is a session by which a primary holds its lease.
type LeaseSession struct {
	Name   string
	Silent time.Duration // since its last question
}

// leaseSessions selects the sessions whose names have a prefix.
func leaseSessions(prefix string) string {
	return " FROM pg_catalog.pg_stat_activity WHERE pg_catalog.starts_with(application_name, " + Literal(prefix) + ")"
}

// LeaseSessions returns those of a standby whose names have a prefix, the least silent first. A session that is at work
// is not silent. A primary has none.
func (c *Conn) LeaseSessions(ctx context.Context, prefix string) (found []LeaseSession, err error) {
	rows, err := c.Rows(ctx, "SELECT application_name, CASE WHEN state = 'idle' THEN (1000 * extract(epoch FROM "+
		"pg_catalog.now() - state_change))::bigint ELSE 0 END"+leaseSessions(prefix)+
		" AND pg_catalog.pg_is_in_recovery() ORDER BY 2", 2)
	for _, r := range rows {
		ms, err := strconv.ParseInt(r[1], 10, 64)
		if err != nil {
			return nil, err
		}
		found = append(found, LeaseSession{r[0], time.Duration(ms) * time.Millisecond})
	}
	return found, err
}

// DenyLeases makes the standby grant no lease until this connection is closed.
func (c *Conn) DenyLeases(ctx context.Context) error {
	_, err := c.Query(ctx, "SELECT pg_catalog.pg_advisory_lock("+leaseLock+")")
	return err
}

// EndLeaseSessions terminates the sessions whose names have a prefix, and reports whether there still was one.
func (c *Conn) EndLeaseSessions(ctx context.Context, prefix string) (found bool, err error) {
	rows, err := c.Rows(ctx, "SELECT pg_catalog.pg_terminate_backend(pid)"+leaseSessions(prefix), 1)
	return len(rows) > 0, err
}

package query

import (
	"context"
	"fmt"
	"time"
)

// maySubscribeSQL finds the replication origin that each subscription has. Unlike pg_subscription, that catalog can be
// read while a subscription is being dropped.
const maySubscribeSQL = `EXISTS (SELECT FROM pg_catalog.pg_replication_origin)`

// Subscription is one by which a database of this instance receives logical replication.
type Subscription struct {
	Name, Database string
	Commit         string // its synchronous_commit, as it was typed; no other setting or default applies to its workers
}

func (s Subscription) String() string {
	return fmt.Sprintf("subscription %q in database %q", s.Name, s.Database)
}

// WaitSQL returns the statement, for the subscription's database, after which its commits wait for the synchronous
// standbys.
func (s Subscription) WaitSQL() string {
	return "alter subscription " + RoleInSQL(s.Name) + " set (synchronous_commit = on)"
}

// Subscriptions returns those of all databases, enabled or not. Before PostgreSQL 14 it needs a superuser.
// It is no part of Status or Checkup: DROP SUBSCRIPTION can lock the catalog until its commit has reached a standby.
func (c *Conn) Subscriptions(ctx context.Context) (all []Subscription, err error) {
	rows, err := c.Rows(ctx, `
SELECT subname, datname, subsynccommit FROM pg_catalog.pg_subscription JOIN pg_catalog.pg_database d ON d.oid = subdbid
    ORDER BY 2, 1`, 3)
	for _, r := range rows {
		all = append(all, Subscription{Name: r[0], Database: r[1], Commit: r[2]})
	}
	return all, err
}

// LimitWaits makes the session's commits wait for no disk and no standby, and has the server cancel a statement that
// runs or waits for longer than limit. The end of a context alone would leave the session in the queue of a lock.
func (c *Conn) LimitWaits(ctx context.Context, limit time.Duration) error {
	_, err := c.Query(ctx,
		fmt.Sprintf("SET synchronous_commit = off; SET statement_timeout = %d", limit.Milliseconds()))
	return err
}

// MakeWait runs a subscription's WaitSQL.
func (c *Conn) MakeWait(ctx context.Context, s Subscription) error {
	_, err := c.Query(ctx, s.WaitSQL())
	return err
}

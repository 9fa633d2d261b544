package query

import "context"

// Subscription is one by which a database of this instance receives logical replication.
type Subscription struct {
	Name, Database string
	Commit         string // its synchronous_commit, as it was typed; no other setting or default applies to its workers
}

// WaitSQL returns the statement, for the subscription's database, after which its commits wait for the synchronous
// standbys.
func (s Subscription) WaitSQL() string {
	return "alter subscription " + RoleInSQL(s.Name) + " set (synchronous_commit = on)"
}

// Subscriptions returns those of all databases, enabled or not. Before PostgreSQL 14 it needs a superuser.
// It is no part of Checkup, which the agent uses: DROP SUBSCRIPTION can lock the catalog until its commit has reached a
// standby.
func (c *Conn) Subscriptions(ctx context.Context) (all []Subscription, err error) {
	rows, err := c.Rows(ctx, `
SELECT subname, datname, subsynccommit FROM pg_catalog.pg_subscription JOIN pg_catalog.pg_database d ON d.oid = subdbid
    ORDER BY 2, 1`, 3)
	for _, r := range rows {
		all = append(all, Subscription{Name: r[0], Database: r[1], Commit: r[2]})
	}
	return all, err
}

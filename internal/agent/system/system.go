package system

import "pgsqlms/internal/pg"

// System is what the agent can use on one node.
type System struct {
	Host    Host
	Cluster Cluster
	// Open returns an instance of PostgreSQL, without accessing it yet.
	Open func(pg.Config) Postgres
}

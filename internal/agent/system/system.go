package system

import "pgsqlms/internal/pg"

// System is one node's surroundings.
type System struct {
	Host    Host
	Cluster Cluster
	// Open describes an instance of PostgreSQL. It looks at nothing yet.
	Open func(pg.Config) Postgres
}

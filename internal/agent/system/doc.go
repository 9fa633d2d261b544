// Package system declares all that the agent reaches outside its own process: Pacemaker, PostgreSQL and the host. Local is the
// real machine; the simulator (test/sim) has models in its place.
package system

import "pgsqlms/internal/pg"

// System is one node's surroundings.
type System struct {
	Host    Host
	Cluster Cluster
	// Open describes an instance of PostgreSQL. It looks at nothing yet.
	Open func(pg.Config) Postgres
}

// Package system declares all that the agent reaches outside its own process: Pacemaker, PostgreSQL and the host. Local is the
// real machine; the simulator (test/sim) has models in its place.
package system

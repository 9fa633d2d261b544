// Package system declares everything that the agent uses outside its own process: Pacemaker, PostgreSQL and the host.
// Local returns the real machine; the simulator (test/sim) supplies models instead.
package system

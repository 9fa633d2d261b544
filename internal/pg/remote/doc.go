// Package remote asks other servers for their state, and compares their WAL with the local one. It connects as the
// local WAL receiver would, with the settings of primary_conninfo. The local server need not run.
package remote

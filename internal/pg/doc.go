// Package pg operates one PostgreSQL instance: it connects to the server, and starts, stops and promotes it. It makes
// no decisions: what a state means for the cluster is up to the caller.
//
// A method belongs to the type that has what it needs:
//
//   - [Instance]: the running server
//   - [remote.Client]: other servers
//   - [query.Conn]: a connection
//   - [datadir.Dir]: the data directory and PostgreSQL's programs
//   - [process.Table]: the processes
//
// Instance embeds a Client, a Dir and a Table, and opens a Conn. Imports go down this list only. Packages such as
// rejoin and settings build on pg.
package pg

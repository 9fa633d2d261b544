// Package pg operates one PostgreSQL instance: it inspects the data directory, queries the server, and starts, stops and
// promotes it. It makes no decisions: what a state means for the cluster is up to the caller.
//
// Everything below the data directory belongs to the system user, who may have put a link, a FIFO or a huge file there. It is
// opened as that user, never as root, and read only if it is a regular file of a sensible size.
//
// The subpackages conninfo, process, walfile, safefile, serverlog, shellwords and textparse do not import pg. Package rejoin
// builds on it.
package pg

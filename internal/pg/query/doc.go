// Package query runs SQL and replication commands on an open connection, reads their rows, and classifies their errors.
// Package pg opens connections to the local server, and package remote to others.
package query

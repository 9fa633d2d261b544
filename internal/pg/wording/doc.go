// Package wording reduces PostgreSQL's log to the server's own words, so that it quotes no row and no statement.
//
// A log does not mark what comes from a client. But each of the server's messages is made from a format string, and
// its binaries hold all those of their version. So a line is matched against them. Of a message about the server's
// operation, the arguments are kept. Of any other, only the format string is. A line that matches none is hidden.
package wording

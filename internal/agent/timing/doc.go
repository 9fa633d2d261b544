// Package timing has the timeouts that several packages share, and functions to wait within them. A timeout that only
// one package uses belongs there.
package timing

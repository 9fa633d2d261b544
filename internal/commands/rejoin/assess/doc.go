// Package assess finds out what is wrong with this node's data, how a rejoin would repair them, and what prevents that.
// Only the files facts*.go do I/O.
package assess

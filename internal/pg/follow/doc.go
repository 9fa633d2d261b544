// Package follow has the standbys follow the changes of the primary's configuration files.
//
// The primary turns each change into an entry of a Log (capture.go), and every node fetches that log (exchange.go) and
// makes the same edits (apply.go). A log of changes has no differences in it, so what a node has of its own stays.
// docs/dev/following.md has the design.
package follow

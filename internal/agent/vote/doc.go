// Package vote decides whether this node may be promoted, and nominates a candidate when no node has a score. The rules are
// package election's.
package vote

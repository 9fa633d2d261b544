// Package diverge decides whether this node's WAL has left the cluster's timelines, publishes that, and starts a repair.
package diverge

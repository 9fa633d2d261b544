// Package record reads and writes the cluster's record of its timelines: in the CIB, on this node's disk, and in the attribute
// stored.
package record

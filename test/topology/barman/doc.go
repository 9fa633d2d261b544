// Package barman tests Barman as the synchronous fallback of a cluster of two nodes, in the lab.
package barman

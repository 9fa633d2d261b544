// Package inplace cuts a node's power in the middle of a repair in place, in the lab (build tag lab, root needed). The
// node's data directory is a mount point in a directory of root's, and has a tablespace and a linked pg_wal.
package inplace

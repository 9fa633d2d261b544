// Package remove is the command `pgsqlms remove`, which takes a node's instance out of the cluster.
package remove

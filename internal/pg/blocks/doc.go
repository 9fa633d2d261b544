// Package blocks knows the blocks that init and join write to postgresql.conf and pg_hba.conf, and the copy of them
// that each node stores.
package blocks

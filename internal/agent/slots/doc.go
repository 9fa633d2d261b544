// Package slots keeps a replication slot for each member of the cluster. It owns the attribute slots.
package slots

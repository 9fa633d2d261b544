// Package slots keeps a replication slot for each member of the cluster on every node (slots=true), so that a standby
// that was away still finds its WAL after a failover. It owns those slots, primary_slot_name and the private attribute
// "slots".
//
// The primary knows how far each member is. Its monitor publishes those positions once a minute, and the standbys'
// monitors advance their slots to them. A slot is created only for a member that streams: not for a node that runs no
// PostgreSQL, and not again for one that has been away so long that its slot is lost.
//
// How much WAL the slots may keep follows the free space of each node (limit.go, room.go).
//
// It also keeps the slots that the parameter permanent_slots names, for consumers outside the cluster (permanent.go),
// and the one by which a standby keeps the WAL that the archive lacks (archive.go).
//
// ConsumerKeeper looks after the consumers of logical slots (consumers.go).
package slots

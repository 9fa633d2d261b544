package wal

// AgentSlotPrefix starts the names of the replication slots that the agent creates for the cluster's nodes and for the
// archive, and distinguishes them from the user's.
const AgentSlotPrefix = "pgsqlms_"

package query

// ResumeReplaySQL ends a pause. At the recovery target, that ends the recovery.
const ResumeReplaySQL = "SELECT pg_catalog.pg_wal_replay_resume()"

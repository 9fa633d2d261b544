package query

// The startup process starts a WAL receiver only when it has replayed all the WAL that it holds, and with
// recovery_min_apply_delay it sleeps before each commit (recoveryApplyDelay in xlogrecovery.c). So after a start, and
// after a lost connection, a delayed standby does not stream for up to its whole delay.

// applyDelaySQL returns recovery_min_apply_delay as a whole number with a unit. A cast or pg_settings would slow each
// monitor's new backend, whose catalog caches are empty.
const applyDelaySQL = `pg_catalog.current_setting('recovery_min_apply_delay')`

// DelayedSQL tells whether a delayed standby has WAL left to replay before it can ask for more. It tests for the wait
// events of a startup process that has run out of WAL, because one that is busy does not sleep at every moment.
const DelayedSQL = `pg_catalog.current_setting('recovery_min_apply_delay') <> '0' AND NOT EXISTS (
           SELECT FROM pg_catalog.pg_stat_activity WHERE backend_type = 'startup'
           AND wait_event IN (` + outOfWALEvents + `))`

// AwaitsDelay reports whether a delayed standby does not stream yet, because it still holds WAL that it has not
// replayed.
func (p *Report) AwaitsDelay() bool {
	streams := p.Receiver != nil && p.Receiver.Status == "streaming"
	return p.InRecovery && p.ApplyDelay > 0 && !streams && !p.ReplayPaused && (p.Receive == 0 || p.Receive > p.Replay)
}

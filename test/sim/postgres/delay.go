package postgres

import (
	"time"

	"pgsqlms/test/sim/machine"
)

// applyDelay is the setting of a delayed standby. Its value is in the format of time.Duration.
const applyDelay = "recovery_min_apply_delay"

// SetDelay sets a node's recovery_min_apply_delay in a file that a rejoin keeps.
func (c *Cluster) SetDelay(m *machine.Node, delay time.Duration) {
	c.AlterSystem(m, applyDelay, delay.String())
}

// AwaitsDelay reports whether a standby has WAL left to replay, and is slowed by its delay. It starts no WAL receiver
// meanwhile.
func (c *Cluster) AwaitsDelay(m *machine.Node) bool {
	r := c.on(m).startup()
	return r != nil && r.awaitsDelay()
}

func (r *recovery) delay() time.Duration {
	text := r.server.postmaster.settings[applyDelay]
	if text == "" {
		return 0
	}
	delay, _ := time.ParseDuration(text)
	return delay
}

func (r *recovery) awaitsDelay() bool {
	return r.delay() > 0 && r.replayed != nil && r.replayed.index+1 < r.data.wal.flushed
}

// due returns the records before the first commit that is not old enough, and has the startup process woken for that
// one. There is no delay before consistency, nor after an order to promote (recoveryApplyDelay in xlogrecovery.c).
func (r *recovery) due(records []*record) []*record {
	delay := r.delay()
	if delay == 0 || !r.standby || r.promoteSignaled {
		return records
	}
	for n, rec := range records {
		wait := rec.committed.Add(delay).Sub(r.node.World.Now())
		if rec.committed.IsZero() || wait <= 0 || !r.archiveRecovery || rec.end <= r.data.minRecovery.LSN {
			continue
		}
		if n == 0 && r.awaited != rec {
			r.awaited = rec
			r.after(wait, func() { r.awaited = nil; r.proceed() })
		}
		return records[:n]
	}
	return records
}

// replaceReceiverIfDue carries out a reload that has changed the source. The startup process does that only when it
// asks for more WAL than it has seen, and then starts the next WAL receiver at once (pendingWalRcvRestart in
// WaitForWALToBecomeAvailable).
func (r *recovery) replaceReceiverIfDue() {
	if r.replaceAfter == nil || r.replayed.index < r.replaceAfter.index {
		return
	}
	if r.replaceAfter = nil; r.receiver == nil || r.source != fromStream {
		return
	}
	if r.receiver.terminate(); r.receiver == nil {
		r.rescanTimelines()
		r.requestStreaming()
	}
}

package postgres

import (
	"fmt"
	"time"

	"pgsqlms/test/sim/machine"
)

// A standby accepts connections when it is consistent and has a snapshot (CheckRecoveryConsistency in xlogrecovery.c).
// Without either it streams and confirms commits like any other.
//
// A snapshot comes from a shutdown checkpoint, or from a list of the running transactions that has all their
// subtransactions (ProcArrayApplyRecoveryInfo in procarray.c). The model takes the list before an online checkpoint for
// a part of that record.

// snapshotInterval is how often a primary's background writer logs that list (LOG_SNAPSHOT_INTERVAL_MS in bgwriter.c).
const snapshotInterval = 15 * time.Second

// givesSnapshot reports whether a standby that has replayed the record can run queries.
func (r *record) givesSnapshot() bool {
	return (r.isCheckpoint() || r.kind == runningTransactions) && !r.overflowed
}

// logSnapshotLater has the background writer log the running transactions. The model does so only where a standby may
// need that.
func (s *server) logSnapshotLater() {
	if !s.node.cluster.config.LongTransactions {
		return
	}
	s.walWriter.after(s.node.random.Between(0, snapshotInterval), func() {
		if s.betweenTransactions = false; s.acceptsWrites() {
			s.log(s.walWriter, runningTransactions, controlSize, nil).overflowed = s.overflowed
		}
	})
}

// BeginLongTransaction has a primary run a transaction with more than 64 subtransactions, unless it runs one already,
// or has yet to log the end of the last one. It reports whether it has begun one. That ends after the duration, or with
// the server.
func (c *Cluster) BeginLongTransaction(m *machine.Node, lasts time.Duration) bool {
	s := c.on(m).server()
	if !c.AcceptsWrites(m) || s.overflowed || s.betweenTransactions {
		return false
	}
	s.overflowed = true
	s.backend.after(lasts, func() {
		s.overflowed, s.betweenTransactions = false, true
		s.logSnapshotLater()
	})
	return true
}

// Checkpoint is what checkpoint_timeout does: a checkpoint, or on a standby a restartpoint.
func (c *Cluster) Checkpoint(m *machine.Node) {
	if s := c.on(m).server(); m.Running() && s != nil && !s.closing && (!s.inRecovery() || s.recovery.replayed != nil) {
		s.checkpoint()
	}
}

// IsClosed reports whether a standby has replayed all its WAL, and still accepts no connections.
func (c *Cluster) IsClosed(m *machine.Node) bool {
	r := c.on(m).startup()
	return r != nil && !r.server.open && r.archiveRecovery && !r.replaying && r.source != finishing
}

// isConsistent reports whether the replay has reached the minimum recovery point.
func (r *recovery) isConsistent() bool {
	return r.archiveRecovery && r.replayed.end >= r.data.minRecovery.LSN
}

// checkConsistency ends the recovery from a backup, and lets clients in.
func (r *recovery) checkConsistency() {
	if r.server.open || !r.isConsistent() {
		return
	}
	if r.data.backupStart = 0; r.hasSnapshot {
		r.server.openForConnections()
	}
}

// checkTimelineSwitch returns why a record cannot be replayed: it leaves the timeline of the minimum recovery point too
// early (checkTimeLineSwitch in xlogrecovery.c).
func (r *recovery) checkTimelineSwitch(rec *record) string {
	least := r.data.minRecovery
	if rec.timeline == rec.prev.timeline || rec.timeline <= least.Timeline || rec.begin >= least.LSN {
		return ""
	}
	return fmt.Sprintf(
		"unexpected timeline ID %d in checkpoint record, before reaching minimum recovery point %s on timeline %d",
		rec.timeline, least.LSN, least.Timeline)
}

// leaveOutLatestWAL makes a rewound node lack the WAL that its source has written while pg_rewind copied the files. The
// minimum recovery point is the source's insert position after that (perform_rewind in pg_rewind.c).
func (n *node) leaveOutLatestWAL(source *dataDir) {
	d := n.data
	d.minRecovery = source.wal.last().position()
	keep := len(d.wal.records)
	for missing := machine.Pick(n.random, 1, 1, 3, 20); missing > 0; missing-- {
		if last := d.wal.records[keep-1]; last.index > source.checkpoint.index && last.kind != endOfRecovery {
			keep--
		}
	}
	d.wal.truncate(keep)
}

package postgres

import (
	"time"

	"pgsqlms/internal/pg"
	"pgsqlms/internal/pg/datadir"
	"pgsqlms/internal/pg/wal"
)

// server is a postmaster's shared memory and the children that use it.
type server struct {
	node       *node
	data       *dataDir
	postmaster *postmaster

	backend, checkpointer, walWriter *process // one backend stands for all sessions
	recovery                         *recovery
	archiver                         *archiver
	senders                          []*sender // replaced, not changed, when one exits

	timeline wal.Timeline // that is written or replayed
	open     bool         // to connections
	closing  bool         // the sessions have been ended
	ended    bool

	overflowed          bool // a transaction with more than 64 subtransactions runs
	betweenTransactions bool // one has ended, and no list of the running transactions has been logged since

	checkpointsRunning, checkpointsDone int
	lastCheckpointWritten               bool // the WAL senders exit when their standbys have it

	unfinished      *record  // a large record that is being written
	afterUnfinished []func() // the flushes that wait for it

	syncRep
}

func (p *postmaster) startServer() {
	n := p.node
	s := &server{node: n, data: n.data, postmaster: p, backend: n.fork(), checkpointer: n.fork(), walWriter: n.fork()}
	p.server = s
	for _, slot := range n.data.slots {
		slot.restart = slot.saved
	}
	s.loadStandbyNames()
	s.beginLongCheckpoint()
	s.recovery = newRecovery(s)
	s.checkpointRegularly()
}

func (s *server) inRecovery() bool { return s.recovery != nil }

func (s *server) acceptsWrites() bool { return s != nil && s.open && !s.closing && !s.inRecovery() }

func (s *server) children() []*process {
	all := []*process{s.backend, s.checkpointer, s.walWriter}
	if r := s.recovery; r != nil {
		all = append(all, r.process)
		if r.receiver != nil {
			all = append(all, r.receiver.process)
		}
	}
	if s.archiver != nil {
		all = append(all, s.archiver.process)
	}
	for _, w := range s.senders {
		all = append(all, w.process)
	}
	return all
}

// openForConnections is for a primary that has started, and for a standby that has become consistent.
func (s *server) openForConnections() {
	s.open = true
	if p := s.postmaster; p.mode == "" {
		p.run(func() { p.status = pg.StatusReady })
	}
}

// becomePrimary ends the startup process.
func (s *server) becomePrimary() {
	s.recovery.exited, s.recovery = true, nil
	s.data.state = datadir.StateInProduction
	s.node.Notef("PostgreSQL is a primary on timeline %d, at %s", s.timeline, s.data.wal.last().end)
	if s.node.cluster.config.Archive {
		s.archiver = &archiver{process: s.node.fork(), server: s}
		s.archiver.wake()
	}
	if s.closing {
		s.shutDownPrimary()
		return
	}
	s.openForConnections()
	s.wakeSenders()
	s.logSnapshotLater()
}

func (s *server) reload(before settings) {
	s.loadStandbyNames()
	if s.recovery != nil {
		now := s.postmaster.settings
		s.recovery.reload(before[slotName] != now[slotName] || before[primaryConninfo] != now[primaryConninfo])
	}
}

// log has a process of the primary write a record, and calls then when that is flushed.
func (s *server) log(by *process, kind recordKind, size uint64, then func(*record)) *record {
	r := s.data.wal.insert(kind, s.timeline, size)
	flush := func() {
		s.flush(r)
		if then != nil {
			then(r)
		}
	}
	by.write(fsyncTime, func() { s.inTurn(r, flush) })
	return r
}

func (s *server) flush(upTo *record) {
	files := len(s.data.files)
	s.data.flush(upTo, s.newFileMark())
	if len(s.data.files) != files {
		s.archiver.wake()
	}
	s.wakeSenders()
	s.releaseCommits()
}

func (s *server) newFileMark() datadir.ArchiveMark {
	if s.node.cluster.config.Archive {
		return datadir.ArchiveReady
	}
	return datadir.Unmarked
}

// switchSegment is pg_switch_wal(), which does nothing at the beginning of a segment. It returns the record to wait
// for.
func (s *server) switchSegment(by *process) *record {
	if last := s.data.wal.last(); last.end%segmentSize == 0 {
		return last
	}
	return s.log(by, segmentSwitch, controlSize, func(*record) { s.node.changed.Notify() })
}

// sendable returns how far the WAL of the current timeline may be sent (GetFlushRecPtr, GetStandbyFlushRecPtr).
func (s *server) sendable() wal.LSN {
	log, r := &s.data.wal, s.recovery
	switch flushed := log.lastFlushed(); {
	case r == nil:
		return log.reach().LSN
	case flushed.timeline != s.timeline:
		return r.replayed.end
	case r.received.Timeline == s.timeline: // it knows of a cut record only as far as it has received that
		return max(flushed.end, min(log.reach().LSN, r.received.LSN))
	default:
		return flushed.end
	}
}

func (s *server) wakeSenders() {
	s.node.cluster.outsider.wake(s)
	for _, w := range s.senders {
		w.sendWAL()
	}
}

// endSessions disconnects the clients. A commit that waits is never acknowledged (SyncRepWaitForLSN in syncrep.c).
func (s *server) endSessions() {
	s.closing = true
	waiting := s.commits
	s.commits = nil
	for _, c := range waiting {
		c.done(c)
	}
	s.node.changed.Notify()
}

// end has all processes exit at once. The kernel closes their sockets.
func (s *server) end() {
	s.ended = true
	if s.unfinished != nil {
		s.data.wal.truncate(s.unfinished.index)
	}
	s.node.lingering = append(s.node.lingerers(), s.children()...)
	for _, child := range s.children() {
		child.exited = true
	}
	for _, w := range s.senders {
		w.socket.close()
	}
	if r := s.recovery; r != nil && r.receiver != nil {
		r.receiver.socket.close()
	}
	s.endSessions()
}

const checkpointTimeout = 5 * time.Minute

func (s *server) checkpointRegularly() {
	s.checkpointer.after(checkpointTimeout, func() {
		if s.open && !s.data.wal.last().isCheckpoint() || s.inRecovery() {
			s.checkpoint()
		}
		s.checkpointRegularly()
	})
}

// checkpointTime returns how long it takes to write the dirty buffers.
func (s *server) checkpointTime() time.Duration {
	const sharedBuffers, diskRate = 256 << 20, 400 << 20
	dirty := min(s.data.wal.last().volume-s.data.checkpoint.volume, sharedBuffers)
	return s.node.random.Between(5*time.Millisecond, 60*time.Millisecond) + timeFor(dirty, diskRate)
}

// checkpoint makes a checkpoint, or in recovery a restartpoint. A shutdown takes its place.
func (s *server) checkpoint() {
	s.checkpointsRunning++
	s.checkpointer.write(s.checkpointTime(), func() {
		switch {
		case s.closing:
		case s.inRecovery():
			s.recovery.restartpoint()
			s.finishCheckpoint()
		default:
			s.log(s.checkpointer, onlineCheckpoint, checkpointSize, func(r *record) {
				s.completeCheckpoint(r)
				s.finishCheckpoint()
			}).overflowed = s.overflowed
		}
	})
}

func (s *server) completeCheckpoint(r *record) {
	s.data.checkpoint, s.data.minRecovery = r, wal.Position{}
	s.data.removeOldWAL(s.node.cluster.config, s.node.cluster.config.Archive)
	s.archiver.wake()
}

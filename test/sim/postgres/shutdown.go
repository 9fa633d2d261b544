package postgres

import "pgsqlms/internal/pg/datadir"

// shutDownFast ends the sessions and the recovery, makes the last checkpoint, and waits for the WAL senders.
func (s *server) shutDownFast() {
	s.endSessions()
	for _, w := range s.senders {
		if w.state == senderStartup { // HandleWalSndInitStopping in walsender.c
			w.exit()
		}
	}
	switch r := s.recovery; {
	case r == nil:
		s.shutDownPrimary()
	case r.source != finishing: // else it heeds no signal any more, and becomePrimary goes on
		s.shutDownStandby()
	}
}

// shutDownPrimary is ShutdownXLOG in xlog.c.
func (s *server) shutDownPrimary() {
	s.data.state = datadir.StateShuttingDown
	s.checkpointer.write(s.checkpointTime(), func() {
		if s.archiver != nil {
			s.switchSegment(s.checkpointer)
		}
		s.log(s.checkpointer, shutdownCheckpoint, checkpointSize, func(r *record) {
			s.completeCheckpoint(r)
			s.data.state = datadir.StateShutDown
			s.archiver.finish()
			s.drainSenders()
		})
	})
}

// shutDownStandby makes a last restartpoint (CreateRestartPoint in xlog.c).
func (s *server) shutDownStandby() {
	r := s.recovery
	r.exited = true
	if r.receiver != nil {
		r.receiver.terminate()
	}
	s.checkpointer.write(s.checkpointTime(), func() {
		if r.replayed != nil {
			r.restartpoint()
			s.data.state = datadir.StateShutDownRecovery
		}
		s.drainSenders()
	})
}

// drainSenders has each WAL sender exit when its standby has flushed all WAL (WalSndDone in walsender.c).
func (s *server) drainSenders() {
	s.lastCheckpointWritten = true
	for _, w := range s.senders {
		w.sendKeepalive(true)
		w.exitIfDone()
	}
	s.exitIfDrained()
}

func (s *server) exitIfDrained() {
	if p := s.postmaster; s.lastCheckpointWritten && len(s.senders) == 0 {
		p.after(fsyncTime, func() { p.exit(nil) })
	}
}

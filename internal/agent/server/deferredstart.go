package server

import (
	"context"

	"pgsqlms/internal/agent/timing"
)

// The promotion of a switchover waits for the demotion, and does not need the old primary as a standby. Started so early, that would
// also accept the clients and the other standbys at the virtual IP, whose connections hang when the address moves. So the demotion
// leaves the start to the next action that needs the server. As a rule that is the first monitor, beside the start of the virtual IP.

// Deferral says until when a demotion defers the start of the standby.
type Deferral string

// The deferrals. An earlier action that needs the server starts it, too.
const (
	NotDeferred    Deferral = ""
	UntilPromotion Deferral = "promotion" // the notification after it, which also comes if maintenance mode begins meanwhile
	UntilMonitor   Deferral = "monitor"   // for a cluster whose virtual IP would wait for that notification
)

// deferredStartShare is the share of that action's time that the start gets. Of a monitor's 10 s it leaves enough to find that
// restore_command hangs, and to start without it.
const deferredStartShare = 0.7

// DeferStart sets a cleanly shut down instance up as a standby, and leaves its start to StartIfDeferred. With NotDeferred, or if
// the deferral cannot be noted, it starts the standby now.
func (s *Server) DeferStart(ctx context.Context, until Deferral) error {
	if until == NotDeferred || s.conf.StartRefusal != nil {
		return s.StartStandby(ctx)
	}
	if err := s.setStandby(ctx); err != nil {
		return err
	}
	s.state.Update(func(m *State) { m.StartDeferred = until })
	if err := s.state.Flush(); err != nil {
		s.state.Update(func(m *State) { m.StartDeferred = NotDeferred })
		return s.StartStandby(ctx)
	}
	return nil
}

// Deferral returns until when the start of the standby is deferred.
func (s *Server) Deferral() Deferral { return s.state.Get().StartDeferred }

// StartIfDeferred starts the standby that DeferStart has left. It tries once, and only logs a failure: the caller then finds a server
// that is down or still starting, and judges it like any other.
func (s *Server) StartIfDeferred(ctx context.Context) {
	if s.Deferral() == NotDeferred {
		return
	}
	s.state.Save(func(m *State) { m.StartDeferred = NotDeferred })
	if processes, err := s.db.Processes(); err != nil || processes.Running() { // somebody has started it
		return
	}
	ctx, cancel := timing.Part(ctx, deferredStartShare)
	defer cancel()
	if err := s.StartStandby(ctx); err != nil {
		s.log.Warnf("the old primary is not up as a standby: %v", err)
	}
}

package server

import (
	"context"
	"slices"

	"pgsqlms/internal/agent/action"
	"pgsqlms/internal/agent/state"
	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/election"
)

// Deferral says until when a demotion defers the start of the standby.
type Deferral string

// The deferrals. An earlier action that needs the server starts it, too.
const (
	NotDeferred    Deferral = ""
	UntilPromotion Deferral = "promotion" // the notification after it, which also comes if maintenance mode begins meanwhile
	UntilMonitor   Deferral = "monitor"   // for a cluster whose virtual IP would wait for that notification
)

// DemotedState is the DemotedStarter's part of the state file. If it is lost, a monitor finds the instance down, and Pacemaker starts it.
type DemotedState struct {
	StartDeferred Deferral `json:"startDeferred,omitempty"`
}

// deferredStartShare is the share of a later action's time that the start gets. Of a monitor's 10 s it leaves enough to find that
// restore_command hangs, and to start without it.
const deferredStartShare = 0.7

// DemotedStarter starts the old primary of a switchover as a standby, after the promotion.
//
// The promotion waits for the demotion, and does not need that standby. Started so early, it would also accept the clients and the
// other standbys at the virtual IP, whose connections hang when the address moves. So the demotion leaves the start to a later
// action.
type DemotedStarter struct {
	action.Env
	State  state.Section[DemotedState]
	Server *Server
}

// Choose returns how long this demotion can defer the start. It does so only if another node's promotion waits for it, and a monitor
// will follow.
func (s *DemotedStarter) Choose(ctx context.Context) Deferral {
	if s.Req.Transition().Kind != election.Switchover || !s.Req.HasSuccessor() {
		return NotDeferred
	}
	ctx, cancel := context.WithTimeout(ctx, timing.AttrdTimeout)
	defer cancel()
	cib, err := s.CRM.CIB(ctx)
	if err != nil {
		return NotDeferred
	}
	resource, _ := cib.Resource(s.Req.Instance)
	switch {
	case !slices.ContainsFunc(resource.Ops, func(op crm.Op) bool { return op.Monitors(crm.RoleUnpromoted) }):
		return NotDeferred
	case len(cib.Followers(resource)) == 0:
		return UntilPromotion
	}
	return UntilMonitor
}

// DeferStart sets a cleanly shut down instance up as a standby, and leaves its start to StartIfDeferred. With NotDeferred, or if
// the deferral cannot be noted, it starts the standby now.
func (s *DemotedStarter) DeferStart(ctx context.Context, until Deferral) error {
	if until == NotDeferred {
		return s.Server.StartStandby(ctx)
	}
	if err := s.Server.createStandbySignal(ctx); err != nil {
		return err
	}
	s.State.Update(func(m *DemotedState) { m.StartDeferred = until })
	if err := s.State.Flush(); err != nil {
		s.State.Update(func(m *DemotedState) { m.StartDeferred = NotDeferred })
		return s.Server.StartStandby(ctx)
	}
	return nil
}

// Deferral returns until when the start of the standby is deferred.
func (s *DemotedStarter) Deferral() Deferral { return s.State.Get().StartDeferred }

// StartIfDeferred starts the standby that DeferStart has left. It tries once, and only logs a failure: the caller then finds a server
// that is down or still starting, and judges it like any other.
func (s *DemotedStarter) StartIfDeferred(ctx context.Context) {
	if s.Deferral() == NotDeferred {
		return
	}
	s.State.Save(func(m *DemotedState) { m.StartDeferred = NotDeferred })
	if processes, err := s.DB.Processes(); err != nil || processes.Running() { // somebody has started it
		return
	}
	ctx, cancel := timing.Part(ctx, deferredStartShare)
	defer cancel()
	if err := s.Server.StartStandby(ctx); err != nil {
		s.Log.Warnf("the old primary is not up as a standby: %v", err)
	}
}

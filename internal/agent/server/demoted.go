package server

import (
	"context"
	"errors"
	"slices"

	"pgsqlms/internal/agent/action"
	"pgsqlms/internal/agent/state"
	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/election"
	"pgsqlms/internal/pg"
)

// Deferral says until when a demotion defers the start of the standby.
type Deferral string

// The deferrals. An earlier action that needs the server starts it, too.
const (
	NotDeferred Deferral = ""
	// the notification after it, which also comes if maintenance mode begins meanwhile
	UntilPromotion Deferral = "promotion"
	UntilMonitor   Deferral = "monitor" // for a cluster whose virtual IP would wait for that notification
	// a monitor that finds the virtual IP gone; it migrates, and so leaves only after the promotion
	UntilMigrated Deferral = "migrated"
	// Pacemaker is to stop the instance next, which ends the deferral. It omits that if the transition is aborted.
	UnlessStopped Deferral = "unless-stopped"
)

// StartStep is what a deferred start has to do next.
type StartStep string

const (
	stepLaunch StartStep = ""
	stepAwait  StartStep = "await"  // the postmaster is starting
	stepBypass StartStep = "bypass" // it is to be restarted without restore_command, and may be down already
)

// DemotedState is the DemotedStarter's part of the state file. If it is lost, a monitor finds the instance down, and
// Pacemaker starts it.
type DemotedState struct {
	StartDeferred Deferral  `json:"startDeferred,omitempty"`
	StartStep     StartStep `json:"startStep,omitempty"`
	StartMonitors int       `json:"startMonitors,omitempty"` // that have left the start unfinished
}

// deferredStartShare is the share of a later action's time that the start gets. Of a monitor's 10 s it usually leaves
// enough to find that restore_command hangs, and to start without it.
const deferredStartShare = 0.7

// DemotedStarter starts the old primary of a switchover as a standby, after the promotion.
//
// The promotion waits for the demotion, and does not need that standby. Started so early, it would also accept the
// clients and the other standbys at the virtual IP, whose connections hang when the address moves. So the demotion
// leaves the start to a later action.
//
// That action is as a rule the first monitor. The standby's first connection then usually meets the new primary,
// whatever wal_retrieve_retry_interval is. If no resource follows the primary, the notification after the promotion
// starts the standby. Without a monitor for the unpromoted role, the demotion does. A probe starts nothing, so if
// maintenance mode begins before the start, the old primary stays down until that mode ends.
type DemotedStarter struct {
	action.Env
	State  state.Section[DemotedState]
	Server *Server

	// AwaitAddressesGone reports whether the virtual IPs have left this node. A client that reached the standby by one
	// would hang when it moves.
	AwaitAddressesGone func(context.Context) bool
}

// Choose returns how long this demotion can defer the start. It does so only if another node's promotion waits for it,
// and a monitor will follow.
func (s *DemotedStarter) Choose(ctx context.Context) Deferral {
	if s.Req.Transition().Kind != election.Switchover || !s.Req.HasSuccessor() {
		return NotDeferred
	}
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
	case cib.Migrates(resource):
		return UntilMigrated
	}
	return UntilMonitor
}

// DeferStart sets a cleanly shut down instance up as a standby, and leaves its start to StartIfDeferred. With
// NotDeferred, or if the deferral cannot be noted, it starts the standby now.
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

// LeaveDown notes that a cleanly shut down instance is left to the stop that is to follow. If that does not come,
// Pacemaker takes the instance for a running standby, and StartIfDeferred makes it one.
//
// Example: the network is away for seconds, and n1 is demoted and to be stopped for the lack of a quorum. The quorum
// returns during the demotion. The next transition only promotes n1, which would fail.
func (s *DemotedStarter) LeaveDown() {
	s.State.Update(func(m *DemotedState) { m.StartDeferred = UnlessStopped })
}

// IsLeftDown reports whether the start that LeaveDown has deferred is still to be done, or to be finished.
func (s *DemotedStarter) IsLeftDown() bool { return s.Deferral() == UnlessStopped }

// Deferral returns until when the start of the standby is deferred.
func (s *DemotedStarter) Deferral() Deferral { return s.State.Get().StartDeferred }

// StartIfDeferred starts the standby that DeferStart or LeaveDown has left. A monitor's timeout is not meant for a
// start, so monitors may leave it unfinished for timing.Hangs, and the next action continues it. A failure is only
// logged: the caller then finds a server that is down or still starting, and judges it like any other.
func (s *DemotedStarter) StartIfDeferred(ctx context.Context) (unfinished bool) {
	due := s.State.Get()
	if due.StartDeferred == NotDeferred {
		return false
	}
	if due.StartDeferred == UntilMigrated {
		if s.Req.Recurring() && due.StartMonitors < timing.Hangs.Monitors && !s.AwaitAddressesGone(ctx) {
			s.Log.Infof("the old primary is started as a standby when the virtual IP has left this node")
			s.State.Update(func(m *DemotedState) { m.StartMonitors++ })
			return true
		}
		due = DemotedState{StartDeferred: UntilMonitor}
	}
	s.State.Save(func(m *DemotedState) { *m = DemotedState{} })
	ctx, cancel := timing.Part(ctx, deferredStartShare)
	defer cancel()
	err := s.take(ctx, due.StartStep)
	if err == nil {
		return false
	}
	next, continues := s.stepAfter(ctx, err)
	if continues && s.Req.Recurring() && due.StartMonitors < timing.Hangs.MonitorsAt(s.Req.UnansweredInterval()) {
		due.StartStep, due.StartMonitors = next, due.StartMonitors+1
		s.State.Update(func(m *DemotedState) { *m = due })
		if s.State.Flush() == nil {
			s.Log.Infof("the next monitor continues the start of the old primary as a standby: %v", err)
			return true
		}
	}
	s.Log.Warnf("the old primary is not up as a standby: %v", err)
	return false
}

// take carries the start out from this step on.
func (s *DemotedStarter) take(ctx context.Context, from StartStep) error {
	if from == stepLaunch {
		if processes, err := s.DB.Processes(); err != nil || processes.Running() { // somebody has started it
			return err
		}
		return s.Server.StartStandby(ctx)
	}
	if from == stepAwait {
		if err := s.awaitStartup(ctx); !errors.Is(err, errArchiveHangs) {
			return err
		}
	}
	if s.DB.PostmasterStatus() == pg.StatusReady {
		return nil
	}
	_, err := s.Server.bypassArchive(ctx, replayWait)
	return err
}

// awaitStartup waits while the postmaster of an earlier action is starting. One that is gone is left to the caller: it
// may have been up meanwhile, and only the start action examines what a crash has left.
func (s *DemotedStarter) awaitStartup(ctx context.Context) error {
	err := timing.Poll(ctx, replayCheckInterval, func() (bool, error) {
		status := s.DB.PostmasterStatus()
		switch starting := status == pg.StatusNone || status == pg.StatusStarting; {
		case !starting, !s.Server.PostmasterRuns(), s.Server.Replay.HasEnded(ctx):
			return true, nil
		case s.Server.shouldBypassArchive():
			return false, errArchiveHangs
		}
		return false, nil
	})
	if errors.Is(err, context.DeadlineExceeded) {
		return errNotReady
	}
	return err
}

// stepAfter returns where a start that has ended with err continues, and whether more time could help.
func (s *DemotedStarter) stepAfter(ctx context.Context, err error) (next StartStep, continues bool) {
	switch {
	case errors.Is(err, errNotReady):
		return stepAwait, true
	case s.DB.PostmasterStatus() == pg.StatusReady:
		return stepAwait, false
	case errors.As(err, new(bypassError)):
		left, _ := s.DB.Processes() // its shutdown gives up before ctx ends
		return stepBypass, ctx.Err() != nil || left.Running()
	}
	return stepLaunch, ctx.Err() != nil
}

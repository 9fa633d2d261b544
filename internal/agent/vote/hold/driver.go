package hold

import (
	"context"
	"time"

	"pgsqlms/internal/agent/diverge"
	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/pg"
	"pgsqlms/internal/pg/remote"
	"pgsqlms/internal/sys/failpoint"
)

// result is what an effect has done or found.
type result struct {
	then          event // the event that follows, if any
	released      bool  // resume: it was attempted
	stored        bool  // haltAtOnce, extend: the marker was written
	receiverFound bool  // haltAgain
	replayEnded   bool  // keepHalted
	err           error

	answer remote.Upstream // checkPrimary
}

// handle carries out the transition for an event, and the transitions for the events that follow from it. m is the
// marker of state s. It returns the result of the last effect.
func (h *Holder) handle(ctx context.Context, s State, m Marker, e event) result {
	for {
		step := next(s, e)
		r := h.perform(ctx, step, m.in(step.to))
		if r.then == noEvent {
			return r
		}
		s, e = step.to, r.then
	}
}

// handleCurrent is handle for the state that the marker file has now.
func (h *Holder) handleCurrent(ctx context.Context, e event) result {
	s, m := h.read()
	return h.handle(ctx, s, m, e)
}

// handleAlways is handle for an event that has the same transition in every state. It does not read the marker file.
func (h *Holder) handleAlways(ctx context.Context, e event) result {
	return h.handle(ctx, Streaming, Marker{Since: h.Host.Now()}, e)
}

// perform does the I/O of a step. m is the marker of the step's new state.
func (h *Holder) perform(ctx context.Context, s step, m Marker) (r result) {
	switch s.do {
	case haltWithFollower:
		r.err = h.haltWithFollower(ctx, m)
	case haltAtOnce:
		if r.stored = h.Write(m) == nil; r.stored {
			_, r.err = h.DB.HaltReceiver(ctx)
		}
	case haltAgain:
		r.receiverFound, r.err = h.DB.HaltReceiver(ctx)
	case keepHalted:
		_ = h.Write(m)
		r.replayEnded = h.endReplay(ctx)
	case extend:
		r.stored = h.extend(ctx, m)
	case resume:
		h.resume(ctx)
		r.released = true
	case removeMarker:
		h.File().Remove()
	case awaitSignal:
		if s.to != Streaming {
			_ = h.Write(m)
		}
		r.then = h.awaitSignal(ctx)
	case checkSignal:
		r.then = h.checkSignal()
	case checkCurrent:
		r.then = resumeIf(h.isCurrent(m))
	case checkRecord:
		r.then = h.checkRecord(ctx, m)
	case checkPrimary:
		r = h.checkPrimary(ctx, m)
	}
	return r
}

func resumeIf(safe bool) event {
	if safe {
		return safeToResume
	}
	return noEvent
}

// haltWithFollower begins a hold.
func (h *Holder) haltWithFollower(ctx context.Context, m Marker) error {
	// Without a marker nothing is halted, because no process would end that hold. The receiver is led away from the old
	// primary instead. If that fails too, a commit can be lost only after a wrong fencing (invariant 3).
	if h.Write(m) != nil {
		if candidate := h.Req.Transition().Candidate; candidate != "" && candidate != h.Req.Node() {
			h.Upstream.Leave(ctx, "this standby has voted")
			h.Hosts.Confine(ctx, candidate)
		}
		return nil
	}

	// The follower is started before the halt. If this action were killed between the halt and that start, the receiver
	// would stay halted until a monitor finds the hold overdue.
	h.startFollower(ctx)
	failpoint.Hit("vote-promised")
	if h.Replay.IsCrashRecovery(ctx) {
		return nil // the follower halts the receiver as soon as there is one
	}
	_, err := h.DB.HaltReceiver(ctx)

	// The follower of an earlier vote may have removed the new marker. Example: on n3, that follower decides to end its
	// hold. This action writes its marker, the follower resumes the receiver and removes the marker, and this action
	// halts the receiver. Without a marker, no process would resume it.
	if !h.isCurrent(m) {
		_ = h.Write(m)
		h.startFollower(ctx)
	}
	failpoint.Hit("vote-halted")
	return err
}

// extend renews a hold for another Timeout, and reports whether it could.
func (h *Holder) extend(ctx context.Context, m Marker) bool {
	if h.Write(m) != nil {
		return false
	}
	h.startFollower(ctx)
	return true
}

// resume lets the receiver continue. If that fails the marker stays, so that a monitor tries again.
func (h *Holder) resume(ctx context.Context) {
	// A cascading standby continues with the primary, because only the primary's history has been compared. Example: n3
	// streams from n4, which has WAL of n1 that the new primary n2 lacks. n4 would send that WAL to n3, and n3 would
	// diverge, too. The cost is some seconds of streaming from the primary.
	h.Upstream.Leave(context.WithoutCancel(ctx), "this standby has voted")
	if err := h.DB.ResumeReceiver(); err != nil {
		h.Log.Warnf("the WAL receiver cannot be woken: %v", err)
		return
	}
	h.File().Remove()
}

// endReplay shuts down a server that still replays WAL which may have diverged, and reports whether there was such a
// replay. The next start checks the instance.
//
// Example: n1 has crashed with WAL up to LSN 300, and replays it as a standby. n2 is promoted at LSN 200. n1 has no WAL
// receiver to halt yet. At the end of the replay a receiver would connect to n2, and confirm commits of n2 up to
// LSN 300, which n1 does not have.
func (h *Holder) endReplay(ctx context.Context) bool {
	if !h.Replay.InProgress(ctx) {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, Timeout)
	defer cancel()
	if err := h.DB.Shutdown(ctx, pg.Immediate); err != nil {
		h.Log.Warnf("the server that replays a diverged log cannot be ended: %v", err)
	}
	return true
}

// awaitSignal waits briefly until PostgreSQL has noticed the order to promote. If that takes longer, the follower ends
// the hold.
func (h *Holder) awaitSignal(ctx context.Context) event {
	ctx, cancel := context.WithTimeout(ctx, timing.AttrdTimeout)
	defer cancel()
	return resumeIf(timing.Poll(ctx, time.Millisecond, h.DB.PromotionSignalled) == nil)
}

func (h *Holder) checkSignal() event {
	signalled, err := h.DB.PromotionSignalled()
	return resumeIf(err == nil && signalled)
}

// checkRecord decides about a hold after which no new primary has answered. There may be a new primary that is
// unreachable so far, so the record decides.
func (h *Holder) checkRecord(ctx context.Context, m Marker) event {
	diverged := h.Divergence.OnHoldExpired(ctx).Outcome == diverge.Diverged
	var oldAnswers, oldMayAnswer, isCut bool
	if !diverged {
		isCut = h.mayMeetFork(ctx)
		oldAnswers, oldMayAnswer = h.Divergence.MayMeetOldPrimary(ctx)
	}
	switch {
	case !h.isCurrent(m):
		// The checks take time. A later vote may have begun its own hold meanwhile, which must not be ended.
		return noEvent
	case diverged, oldAnswers:
		// Example of a divergence: n3 has WAL up to LSN 300, and the record shows that n2 was promoted at LSN 200. As
		// soon as n3 reached n2, it would confirm commits of n2 up to LSN 300, which it does not have.
		//
		// Example of an old primary: the record shows n2 as the primary, but n1 has outlived its fencing, and the
		// primary_conninfo of n3 leads to n1. n3 would confirm commits to n1 that n2 lacks.
		return unsafeToResume
	case h.Replay.InProgress(ctx):
		return safeToResume // a doubt is not enough for a server that still replays: keepHalted would shut it down
	case oldMayAnswer, isCut:
		// A silent host may be the old primary, and may answer the WAL receiver a moment later. Or it may be a new
		// primary that has dropped the cut record.
		return unsafeToResume
	}
	return safeToResume
}

// checkPrimary compares this node's history with the primary's, and returns the error of a divergence.
func (h *Holder) checkPrimary(ctx context.Context, m Marker) result {
	up, v := h.Divergence.WhileHalted(ctx)
	if v.Outcome == diverge.Diverged {
		return result{err: h.Divergence.Report(ctx, v.Divergence)}
	}
	// Before the hold is overdue, there is no new primary to follow.
	canFollow := v.Outcome == diverge.Follows && m.overdue(h.Host)
	return result{then: resumeIf(canFollow && h.mayConnect(ctx, up)), answer: up}
}

// mayConnect reports whether this standby will begin the timeline of a primary at its fork. With a cut record it does
// so only after a restart, which is left to its monitor.
func (h *Holder) mayConnect(ctx context.Context, up remote.Upstream) bool {
	return !up.AtCutRecord && h.Server.FetchForks(ctx, up) == nil
}

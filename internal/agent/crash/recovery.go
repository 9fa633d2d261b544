package crash

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"pgsqlms/internal/agent/action"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/pg/datadir"
)

// incident is one crash: the facts for choose, and what is needed to find out more.
type incident struct {
	facts
	control  datadir.ControlData
	last     LastMonitor // only for postmasterKilled
	cluster  crm.State   // only for postmasterKilled
	proofErr error       // set when restartProved is answered
}

// chooseAfterKill returns the watcher's recovery for a primary whose postmaster was killed. A watcher whose program has
// been replaced only reports: the new program may be PAF, whose actions would not wait for it.
func (h *Handler) chooseAfterKill(ctx context.Context, s crm.State) recovery {
	control, crashed := h.crashedPrimary(ctx)
	if !crashed || h.Host.IsReplaced() {
		return failOver
	}
	return h.resolve(ctx, h.killIncident(ctx, control, h.ReadLastMonitor(), s))
}

// killIncident returns the incident for a killed postmaster. The last monitor has left most of the facts.
func (h *Handler) killIncident(
	ctx context.Context, control datadir.ControlData, last LastMonitor, s crm.State,
) *incident {
	_, backlog, err := h.DB.Backlog(ctx, control)
	return &incident{control: control, last: last, cluster: s,
		trigger: postmasterKilled, afterCrash: cmp.Or(last.Parameters.AfterCrash, h.Conf.AfterCrash), backlog: backlog,
		answers: map[question]bool{backlogKnown: err == nil}}
}

// ShouldFailOver reports whether a start need not wait for the end of the replay, because another node is to be
// promoted if the election allows it. There is a choice only for a crashed primary that Pacemaker plans to promote
// while other nodes vote.
func (h *Handler) ShouldFailOver(ctx context.Context, control datadir.ControlData) bool {
	self := h.Req.Node()
	crashed := h.Server.WasPrimary(control.State) && control.State != datadir.StateShutDown
	if !crashed || !slices.Contains(h.Req.Notify.Promote, self) ||
		len(action.Without(h.Req.Transition().Voters, self)) == 0 {
		return false
	}
	f := facts{trigger: starting, afterCrash: h.Conf.AfterCrash, answers: map[question]bool{}}
	return h.resolve(ctx, &incident{facts: f, control: control}) == failOver
}

// IsReplayTooLong reports whether another node should take over from a primary that recovers from a backend's crash. It
// also returns the bytes of WAL that are left to replay.
func (h *Handler) IsReplayTooLong(ctx context.Context, segment uint64) (left uint64, long bool) {
	left, err := h.Server.Replay.BytesLeft(ctx, segment)
	f := facts{
		trigger: backendCrashed, afterCrash: h.Conf.AfterCrash, backlog: left, answers: map[question]bool{
			backlogKnown: err == nil,
		},
	}
	return left, h.resolve(ctx, &incident{facts: f}) == failOver
}

// resolve answers the questions of choose until it has chosen. No question is asked twice.
func (h *Handler) resolve(ctx context.Context, in *incident) recovery {
	for {
		chosen, open := choose(in.facts)
		if open == "" {
			return chosen
		}
		in.answers[open] = h.answer(ctx, in, open)
	}
}

// answer does the I/O for one question.
func (h *Handler) answer(ctx context.Context, in *incident, q question) (answer bool) {
	switch q {
	case backlogKnown:
		in.backlog, answer = h.measureBacklog(ctx, in.control)
	case hadNoCandidate:
		answer = in.last.Scores.HadNoCandidate(h.Req.Node())
	case standbysSuffice, standbysStillSuffice:
		answer = h.standbysSuffice(ctx, in.last, in.cluster)
	case restartAllowed:
		answer = h.mayRestart(in.last)
	case restartProved:
		in.proofErr = h.checkRestart(ctx, in.control, in.last, in.cluster)
		answer = in.proofErr == nil
	case walDamaged:
		answer = errors.Is(in.proofErr, errWALDamaged)
	case successorReady:
		answer = h.hasSuccessor(ctx)
	}
	return answer
}

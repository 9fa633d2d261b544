package hold

import (
	"context"
	"time"

	"pgsqlms/internal/agent/action"
	"pgsqlms/internal/agent/diverge"
	"pgsqlms/internal/agent/record"
	"pgsqlms/internal/agent/server/replay"
	"pgsqlms/internal/agent/slots"
	"pgsqlms/internal/agent/state"
	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/agent/upstream"
	"pgsqlms/internal/agent/vote/ballot"
	"pgsqlms/internal/background"
	"pgsqlms/internal/election"
)

// Holder halts and resumes this node's WAL receiver.
type Holder struct {
	action.Env
	Launcher   *background.Launcher
	Dir        *state.Dir
	Replay     *replay.Tracker
	Records    *record.Keeper
	Divergence *diverge.Judge
	Ballots    *ballot.Box
	Upstream   *upstream.Router
	Hosts      *upstream.HostKeeper
	Slots      *slots.Manager
}

const (
	// Timeout is how long a vote stands before the follower checks whether its promotion is still under way. Most take a second or two.
	Timeout = 10 * time.Second

	// FollowerTimeout bounds the follower: a hold, and the queries at its end, each of which may take as long.
	FollowerTimeout = 12 * Timeout

	// FreshFor is how long a hold counts as recent: a promotion that begins by then need not renew it.
	FreshFor = Timeout / 2

	// withdrawalDelay is how long the hold outlasts its vote. A promotion that read the vote just before its withdrawal has
	// begun by then.
	withdrawalDelay = Timeout / 5

	// maxRenewals bounds the wait for a promotion of which Pacemaker shows no action. maxRenewalsWhileBusy bounds it otherwise: a
	// promotion goes on as long as its replay makes progress.
	maxRenewals          = 5
	maxRenewalsWhileBusy = int(24 * time.Hour / Timeout)
)

// HaltForVote makes this standby acknowledge no more WAL, and returns an error if it cannot. A primary has no receiver to halt,
// nor has a standby that still replays its local WAL.
func (h *Holder) HaltForVote(ctx context.Context) error { return h.handleAlways(ctx, voted).err }

// ReleaseUnneeded ends the hold of a vote that turns out to need none. before is the state before that vote.
func (h *Holder) ReleaseUnneeded(ctx context.Context, before State) {
	h.handle(ctx, before, Marker{}, voteNeedsNoHold)
}

// Renew halts the candidate's receiver again, unless its hold is recent: a promotion may come long after its notification.
func (h *Holder) Renew(ctx context.Context) error {
	if h.Req.Transition().Kind == election.Switchover {
		return nil // the old primary has published where its WAL ends
	}
	if m, held := h.Current(); held && system.Within(h.Host, m.Since, FreshFor) || h.CandidateWasLast() {
		return nil
	}
	return h.HaltForVote(ctx)
}

// CandidateWasLast reports whether the candidate is the last primary, so that there is no other one to acknowledge WAL to. It
// may even run as the primary: after a reload, Pacemaker takes a primary for a standby and promotes it again. Its commits
// would hang if the standbys' receivers were halted.
func (h *Holder) CandidateWasLast() bool {
	record, err := election.ParseRecord(h.Records.LastSeen().Record)
	return err == nil && record.PromotedLast(h.Req.Transition().Candidate)
}

// MayVoteUnhalted reports whether a vote may need no hold. That of a cascading standby does: its upstream may go on sending WAL that
// the candidate lacks.
func (h *Holder) MayVoteUnhalted(ctx context.Context) bool {
	return h.CandidateWasLast() && !h.Upstream.Cascades(ctx)
}

// MayStreamOn reports whether a voter needs no hold: the candidate is the last primary, and the voter has not diverged from it.
// A voter that is still on an earlier timeline needs one: it would stream from that timeline's primary, if that still runs.
func MayStreamOn(record *election.Record, candidate string, v election.Vote) bool {
	facts := diverge.Facts{
		Promoted: []string{candidate},
		Local:    &diverge.Local{Known: true, History: v.History, End: v.Position, Record: record},
	}
	return record.PromotedLast(candidate) && diverge.Verdict(diverge.Voting, facts).Outcome != diverge.Diverged &&
		!record.HasLeft(v.Position.Timeline)
}

// Release ends the hold, whatever its state.
func (h *Holder) Release() { h.handleAlways(context.Background(), safeToResume) }

// ReleaseOnPromotion ends the hold of an instance that was just told to promote. PostgreSQL first waits for its WAL receiver to
// exit, which a halted one never does. So the receiver is resumed as soon as PostgreSQL has noticed the order: from then on it
// starts no other.
func (h *Holder) ReleaseOnPromotion(ctx context.Context) {
	e := promotionOrdered
	if h.Req.Transition().Kind == election.Switchover {
		e = switchoverOrdered
	}
	h.handleCurrent(ctx, e)
}

// Drop forgets the hold of a WAL receiver that no longer runs.
func (h *Holder) Drop() { h.handleAlways(context.Background(), receiverNotHalted) }

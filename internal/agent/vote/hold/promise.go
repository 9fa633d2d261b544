package hold

import (
	"context"
	"time"

	"pgsqlms/internal/agent/diverge"
	"pgsqlms/internal/agent/state"
	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/election"
	"pgsqlms/internal/failpoint"
	"pgsqlms/internal/pg"
)

// A vote is a promise: a standby that has said where its WAL ends confirms no more of it to
// the primary of before. Otherwise that one, if it lives on because its fencing lied, could go
// on acknowledging commits that nobody counted. The WAL receiver is halted before the vote
// is given, and goes on when there is a new primary, or when the promotion has come to
// nothing. The process that waits for either is started first, so that it is there when the
// agent is killed; should that one be killed, too, the next monitor does it.

// Marker is kept in a file of its own, next to the state file, as long as the WAL receiver is halted.
// If the file is lost, clients wait longer for the new primary, and no commit is lost.
type Marker struct {
	Since     time.Time `json:"given"`
	Promoting bool      `json:"ordered,omitempty"`  // this node was told to promote
	Diverged  bool      `json:"diverged,omitempty"` // there is a new primary, which this node cannot follow
	Renewals  int       `json:"renewed,omitempty"`  // how often, for a promotion that takes long
}

const (
	// Timeout is how long a vote isCurrent without a new primary. A promotion decides within
	// a second or two of the votes, mostly.
	Timeout = timing.ConnectGrace

	// FreshFor is how old a vote may be for a promotion that asks no more whether it isCurrent.
	FreshFor = Timeout / 2

	// withdrawalDelay is how long the promise outlasts its vote. A promotion that read the vote just before
	// its end has begun by then.
	withdrawalDelay = Timeout / 5

	// maxRenewals bounds the wait for a promotion that has begun, and maxRenewalsWhilePromoted that for one which Pacemaker
	// has not given up: it goes on as long as its replay makes progress.
	maxRenewals              = 5
	maxRenewalsWhilePromoted = int(24 * time.Hour / Timeout)
)

// overdue tells whether the promise is older than any may become: the process that should have ended it has not done so.
func (p Marker) overdue(clock system.Clock) bool {
	return !system.Within(clock, p.Since, Timeout+2*withdrawalDelay)
}

func (h *Holder) File() state.File { return h.dir.File(".promise") }

// Current is the promise that this node is bound by, if it is.
func (h *Holder) Current() (p Marker, bound bool) {
	err := h.File().Read(&p)
	return p, err == nil
}

// HasJustVoted says that the process of a vote waits for the new primary, and will compare the logs. A monitor that asked, too,
// would wait for the virtual IP, whose start waits for a notification, which waits for that monitor.
func (h *Holder) HasJustVoted() bool {
	p, bound := h.Current()
	return bound && !p.Diverged && p.Renewals == 0 && system.Within(h.host, p.Since, FreshFor)
}

// isCurrent says whether this node is still bound by the given promise, and not by a later one.
func (h *Holder) isCurrent(given Marker) bool {
	p, bound := h.Current()
	return bound && p.Since.Equal(given.Since)
}

func (h *Holder) Write(p Marker) error {
	err := h.File().Replace(p)
	if err != nil {
		h.log.Warnf("it cannot be noted for how long the WAL receiver is halted: %v", err)
	}
	return err
}

// HaltForVote makes this standby confirm no more WAL, and returns an error if it cannot. A primary has
// nothing to halt, nor has a standby that still replays what it found at its start. If the promise cannot be written
// down, nothing is halted, because no process would end that. Then a commit can be lost only if fencing has lied.
func (h *Holder) HaltForVote(ctx context.Context) error {
	given := Marker{Since: h.host.Now()}
	if h.Write(given) != nil {
		return nil
	}
	h.startFollower(ctx)
	failpoint.Hit("vote-promised")
	if h.server.Replay.InProgress() {
		return nil // the process that was started halts the receiver as soon as there is one
	}
	_, err := h.db.HaltReceiver(ctx)
	if !h.isCurrent(given) { // the process of an earlier vote has ended both at once
		_ = h.Write(given)
		h.startFollower(ctx)
	}
	failpoint.Hit("vote-halted")
	return err
}

// CandidateWasLast says that the last primary is to be promoted again: no other one is left to confirm WAL to.
// It may even run as the primary, because after a reload Pacemaker takes a primary for a standby and promotes it
// again. Its commits would hang while the standbys' receivers are halted.
func (h *Holder) CandidateWasLast() bool {
	record, err := election.ParseRecord(h.records.LastSeen().Record)
	return err == nil && record.PromotedLast(h.req.Transition().Candidate)
}

// MayStreamOn says that a voter need not be halted: the candidate was the primary last, and the voter has not left its log.
func MayStreamOn(record *election.Record, candidate string, v election.Vote) bool {
	_, left, _ := record.DivergedFromPrimaryAt([]string{candidate}, v.History, v.Position)
	return record.PromotedLast(candidate) && !left
}

// Renew gives the promise again if it has ended or was never given: the promotion of a
// candidate may come long after its notification.
func (h *Holder) Renew(ctx context.Context) error {
	if h.req.Transition().Kind == election.Switchover {
		return nil // the old primary has told where its WAL ends
	}
	if p, bound := h.Current(); bound && system.Within(h.host, p.Since, FreshFor) || h.CandidateWasLast() {
		return nil
	}
	return h.HaltForVote(ctx)
}

// Release lets the WAL receiver go on, and forgets the promise.
func (h *Holder) Release() {
	if err := h.db.ResumeReceiver(); err != nil {
		h.log.Warnf("the WAL receiver cannot be woken: %v", err)
		return
	}
	h.File().Remove()
}

// ReleaseOnPromotion is for an instance that was just told to promote. PostgreSQL ends its WAL receiver first, which a halted one
// would never do. So it is woken as soon as PostgreSQL has heard of the order: no other receiver is started after that.
func (h *Holder) ReleaseOnPromotion(ctx context.Context) {
	p, bound := h.Current()
	if !bound && h.req.Transition().Kind == election.Switchover {
		return
	}
	if bound {
		p.Promoting = true
		_ = h.Write(p)
	}
	ctx, cancel := context.WithTimeout(ctx, timing.AttrdTimeout)
	defer cancel()
	if err := timing.Poll(ctx, time.Millisecond, h.db.PromotionSignalled); err == nil {
		h.Release()
	} // else the process that waits beside it does it
}

// ReleaseOverdue is for every monitor, also of an instance that does not answer: it ends a promise
// that nobody has ended.
func (h *Holder) ReleaseOverdue(ctx context.Context) {
	if p, bound := h.Current(); bound && !p.Diverged && p.overdue(h.host) {
		if h.endUnlessLeft(ctx, p) {
			h.log.Warnf("the WAL receiver was halted for a vote, and no process has woken it: it goes on")
		}
	}
}

// endUnlessLeft ends a promise after which no primary was met, and says whether it has. There may be one all the same, out of
// reach so far: if the record says that this node has left its log, the receiver stays halted. So it does
// as long as it could meet the primary of before.
func (h *Holder) endUnlessLeft(ctx context.Context, p Marker) bool {
	left := !p.Promoting && h.divergence.OnHoldExpired(ctx).Outcome == diverge.Diverged
	var oldAnswers, oldMay bool
	if !p.Promoting && !left {
		oldAnswers, oldMay = h.divergence.MayMeetOldPrimary(ctx)
	}
	switch {
	case !h.isCurrent(p):
	case left, oldAnswers, oldMay && !h.server.Replay.InProgress():
		p.Diverged = true
		_ = h.Write(p)
		h.endReplay(ctx)
	default:
		h.Release()
		return true
	}
	return false
}

// StaysHalted says that the WAL receiver waits for a comparison with the primary's log. To PostgreSQL it may stream all the while.
func (h *Holder) StaysHalted() bool {
	p, bound := h.Current()
	return bound && p.Diverged
}

// RefuseDiverged is for the monitor of a standby whose WAL receiver is halted because it cannot
// follow the new primary.
func (h *Holder) RefuseDiverged(ctx context.Context) error {
	p, bound := h.Current()
	if !bound || !p.Diverged {
		return nil
	}
	v := h.divergence.WhileHalted(ctx)
	if v.Outcome == diverge.Diverged {
		return h.divergence.Report(ctx, v.Divergence)
	}
	if v.Outcome == diverge.Follows && p.overdue(h.host) { // until then there is nobody whom it could follow
		h.Release()
	}
	return nil
}

// Drop forgets the promise of a WAL receiver that does not run any more.
func (h *Holder) Drop() { h.File().Remove() }

// HaltOnLeftTimeline halts a WAL receiver that is sent WAL from beyond the place at which the cluster has left its timeline, and
// says whether it was so. It has met the old primary after all: the monitors compare it with the new one.
func (h *Holder) HaltOnLeftTimeline(ctx context.Context, record *election.Record, status pg.Status) bool {
	if record == nil || status.Receiver.End == nil {
		return false
	}
	left, found := record.History.SwitchPoint(status.Receiver.Timeline)
	if !found || *status.Receiver.End <= left || h.Write(Marker{Since: h.host.Now(), Diverged: true}) != nil {
		return false
	}
	_, err := h.db.HaltReceiver(ctx)
	h.log.Warnf("this standby is sent WAL of timeline %d beyond %s, where the cluster has left it: its WAL receiver is halted", status.Receiver.Timeline, left)
	if err != nil {
		h.File().Remove() // the next monitor tries again
		h.log.Infof("the WAL receiver goes on: %v", err)
	}
	return true
}

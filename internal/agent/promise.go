package agent

import (
	"context"
	"time"

	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/election"
	"pgsqlms/internal/failpoint"
)

// A vote is a promise: a standby that has said where its WAL ends confirms no more of it to
// the primary of before. Otherwise that one, if it lives on because its fencing lied, could go
// on acknowledging commits that nobody counted. The WAL receiver is halted before the vote
// is given, and goes on when there is a new primary, or when the promotion has come to
// nothing. The process that waits for either is started first, so that it is there when the
// agent is killed; should that one be killed, too, the next monitor does it.

// haltedReceiver is kept in a file of its own, next to the state file, as long as the WAL receiver is halted.
// If the file is lost, clients wait longer for the new primary, and no commit is lost.
type haltedReceiver struct {
	Given    time.Time `json:"given"`
	Ordered  bool      `json:"ordered,omitempty"`  // this node was told to promote
	Diverged bool      `json:"diverged,omitempty"` // there is a new primary, which this node cannot follow
	Renewed  int       `json:"renewed,omitempty"`  // how often, for a promotion that takes long
}

const (
	// holdTimeout is how long a vote stands without a new primary. A promotion decides within
	// a second or two of the votes, mostly.
	holdTimeout = connectGrace

	// promiseFresh is how old a vote may be for a promotion that asks no more whether it stands.
	promiseFresh = holdTimeout / 2

	// takenBackWait is how long the promise outlasts its vote. A promotion that read the vote just before
	// its end has begun by then.
	takenBackWait = holdTimeout / 5

	// mostRenewals bounds the wait for a promotion that has begun, and renewalsWhilePromoted that for one which Pacemaker
	// has not given up: it goes on as long as its replay makes progress.
	mostRenewals          = 5
	renewalsWhilePromoted = int(24 * time.Hour / holdTimeout)
)

// forgotten tells whether the promise is older than any may become: the process that should have ended it has not done so.
func (p haltedReceiver) forgotten(clock system.Clock) bool {
	return !system.Within(clock, p.Given, holdTimeout+2*takenBackWait)
}

func (hd *receiverHold) file() file { return hd.dir.file(".promise") }

// current is the promise that this node is bound by, if it is.
func (hd *receiverHold) current() (p haltedReceiver, bound bool) {
	err := hd.file().read(&p)
	return p, err == nil
}

// hasJustVoted says that the process of a vote waits for the new primary, and will compare the logs. A monitor that asked, too,
// would wait for the virtual IP, whose start waits for a notification, which waits for that monitor.
func (hd *receiverHold) hasJustVoted() bool {
	p, bound := hd.current()
	return bound && !p.Diverged && p.Renewed == 0 && system.Within(hd.host, p.Given, promiseFresh)
}

// stands says whether this node is still bound by the given promise, and not by a later one.
func (hd *receiverHold) stands(given haltedReceiver) bool {
	p, bound := hd.current()
	return bound && p.Given.Equal(given.Given)
}

func (hd *receiverHold) note(p haltedReceiver) error {
	err := hd.file().replace(p)
	if err != nil {
		hd.log.Warnf("it cannot be noted for how long the WAL receiver is halted: %v", err)
	}
	return err
}

// haltForVote makes this standby confirm no more WAL, and returns an error if it cannot. A primary has
// nothing to halt, nor has a standby that still replays what it found at its start. If the promise cannot be written
// down, nothing is halted, because no process would end that. Then a commit can be lost only if fencing has lied.
func (hd *receiverHold) haltForVote(ctx context.Context) error {
	given := haltedReceiver{Given: hd.host.Now()}
	if hd.note(given) != nil {
		return nil
	}
	hd.followLater(ctx)
	failpoint.Hit("vote-promised")
	if hd.server.stillReplays() {
		return nil // the process that was started halts the receiver as soon as there is one
	}
	_, err := hd.db.HaltReceiver(ctx)
	if !hd.stands(given) { // the process of an earlier vote has ended both at once
		_ = hd.note(given)
		hd.followLater(ctx)
	}
	failpoint.Hit("vote-halted")
	return err
}

// candidateWasLast says that the last primary is to be promoted again: no other one is left to confirm WAL to.
// It may even run as the primary, because after a reload Pacemaker takes a primary for a standby and promotes it
// again. Its commits would hang while the standbys' receivers are halted.
func (hd *receiverHold) candidateWasLast() bool {
	record, err := election.ParseRecord(hd.records.lastSeen().Record)
	return err == nil && record.PromotedLast(hd.req.transition().Candidate)
}

// mayStreamOn says that a voter need not be halted: the candidate was the primary last, and the voter has not left its log.
func mayStreamOn(record *election.Record, candidate string, v election.Vote) bool {
	_, left, _ := record.LeftFor([]string{candidate}, v.History, v.Position)
	return record.PromotedLast(candidate) && !left
}

// renew gives the promise again if it has ended or was never given: the promotion of a
// candidate may come long after its notification.
func (hd *receiverHold) renew(ctx context.Context) error {
	if hd.req.transition().Kind == election.Switchover {
		return nil // the old primary has told where its WAL ends
	}
	if p, bound := hd.current(); bound && system.Within(hd.host, p.Given, promiseFresh) || hd.candidateWasLast() {
		return nil
	}
	return hd.haltForVote(ctx)
}

// release lets the WAL receiver go on, and forgets the promise.
func (hd *receiverHold) release() {
	if err := hd.db.ResumeReceiver(); err != nil {
		hd.log.Warnf("the WAL receiver cannot be woken: %v", err)
		return
	}
	hd.file().remove()
}

// releaseOnPromotion is for an instance that was just told to promote. PostgreSQL ends its WAL receiver first, which a halted one
// would never do. So it is woken as soon as PostgreSQL has heard of the order: no other receiver is started after that.
func (hd *receiverHold) releaseOnPromotion(ctx context.Context) {
	p, bound := hd.current()
	if !bound && hd.req.transition().Kind == election.Switchover {
		return
	}
	if bound {
		p.Ordered = true
		_ = hd.note(p)
	}
	ctx, cancel := context.WithTimeout(ctx, attrdTimeout)
	defer cancel()
	if err := poll(ctx, time.Millisecond, hd.db.PromotionHeard); err == nil {
		hd.release()
	} // else the process that waits beside it does it
}

// releaseForgotten is for every monitor, also of an instance that does not answer: it ends a promise
// that nobody has ended.
func (hd *receiverHold) releaseForgotten(ctx context.Context) {
	if p, bound := hd.current(); bound && !p.Diverged && p.forgotten(hd.host) {
		if hd.endUnlessLeft(ctx, p) {
			hd.log.Warnf("the WAL receiver was halted for a vote, and no process has woken it: it goes on")
		}
	}
}

// endUnlessLeft ends a promise after which no primary was met, and says whether it has. There may be one all the same, out of
// reach so far: if the record says that this node has left its log, the receiver stays halted. So it does
// as long as it could meet the primary of before.
func (hd *receiverHold) endUnlessLeft(ctx context.Context, p haltedReceiver) bool {
	left := !p.Ordered && hd.divergence.diskLeftRecord(ctx)
	var oldAnswers, oldMay bool
	if !p.Ordered && !left {
		oldAnswers, oldMay = hd.divergence.mayMeetOldPrimary(ctx)
	}
	switch {
	case !hd.stands(p):
	case left, oldAnswers, oldMay && !hd.server.stillReplays():
		p.Diverged = true
		_ = hd.note(p)
		hd.endReplay(ctx)
	default:
		hd.release()
		return true
	}
	return false
}

// staysHalted says that the WAL receiver waits for a comparison with the primary's log. To PostgreSQL it may stream all the while.
func (hd *receiverHold) staysHalted() bool {
	p, bound := hd.current()
	return bound && p.Diverged
}

// refuseHalted is for the monitor of a standby whose WAL receiver is halted because it cannot
// follow the new primary.
func (hd *receiverHold) refuseHalted(ctx context.Context) error {
	p, bound := hd.current()
	if !bound || !p.Diverged {
		return nil
	}
	wait, cancel := context.WithTimeout(ctx, standbyQueryTimeout)
	defer cancel()
	up, err := hd.db.AskPrimaryAnyway(wait)
	if d := up.Divergence; d != nil && !d.Unread { // also one that is pending: a halted replay would never come to it
		if believed, _ := hd.divergence.isClustersHistory(wait, up, nil); believed {
			return hd.divergence.report(ctx, *d)
		}
	}
	follows := err == nil && up.Compared && up.Divergence == nil && !hd.records.stored().Record.HasLeft(up.Timeline)
	if follows && p.forgotten(hd.host) { // until then there is nobody whom it could follow
		hd.release()
	}
	return nil
}

// drop forgets the promise of a WAL receiver that does not run any more.
func (hd *receiverHold) drop() { hd.file().remove() }

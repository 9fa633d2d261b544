package hold

import (
	"context"
	"time"

	"pgsqlms/internal/agent/action"
	"pgsqlms/internal/agent/background"
	"pgsqlms/internal/agent/diverge"
	"pgsqlms/internal/agent/record"
	"pgsqlms/internal/agent/server"
	"pgsqlms/internal/agent/state"
	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/agent/vote/ballot"
	"pgsqlms/internal/election"
	"pgsqlms/internal/failpoint"
	"pgsqlms/internal/ocf"
)

// A vote is a promise: a standby that has said where its WAL ends confirms no more of it to
// the primary of before. Otherwise that one, if it lives on because its fencing lied, could go
// on acknowledging commits that nobody counted. The WAL receiver is halted before the vote
// is given, and goes on when there is a new primary, or when the promotion has come to
// nothing. The process that waits for either is started first, so that it is there when the
// agent is killed; should that one be killed, too, the next monitor does it.

// Holder halts the WAL receiver, and lets it go on.
type Holder struct {
	req        *action.Request
	log        *ocf.Logger
	crm        Cluster
	db         Postgres
	host       Host
	launcher   *background.Launcher
	dir        *state.Dir
	server     *server.Server
	records    *record.Keeper
	divergence *diverge.Judge
	ballots    *ballot.Box
}

// New returns the Holder of one action.
func New(
	req *action.Request, log *ocf.Logger, crm Cluster, db Postgres, host Host, launcher *background.Launcher,
	dir *state.Dir, server *server.Server, records *record.Keeper, divergence *diverge.Judge, ballots *ballot.Box,
) *Holder {
	return &Holder{
		req: req, log: log, crm: crm, db: db, host: host, launcher: launcher, dir: dir, server: server, records: records,
		divergence: divergence, ballots: ballots,
	}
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

// Drop forgets the promise of a WAL receiver that does not run any more.
func (h *Holder) Drop() { h.File().Remove() }

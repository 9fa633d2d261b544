package hold

import (
	"context"
	"time"

	"pgsqlms/internal/agent/background"
	"pgsqlms/internal/agent/diverge"
	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/ocf"
	"pgsqlms/internal/pg"
)

// With synchronous replication nobody can write until a standby streams from the new primary.
// By then no action of the agent's is under way on the standby, and none that begins before may
// wait: so the vote leaves a process of its own that waits for the new primary, has the WAL
// receiver go on, and ends.

const (
	// followDelay comes first: there is no new primary so soon, and the election needs the processor.
	followDelay = 100 * time.Millisecond

	// followInterval is the pause between two looks at what becomes of the promise.
	followInterval = 20 * time.Millisecond

	// haltRecheckInterval is how long a halted receiver is trusted to be halted still. To look again means to read all processes.
	haltRecheckInterval = 10 * followInterval
)

// startFollower starts the process that waits for the new primary.
func (h *Holder) startFollower(ctx context.Context) {
	if err := h.launcher.Start(ctx, background.FollowNewPrimary); err != nil {
		h.log.Warnf("the WAL receiver goes on at the next monitor only: %v", err)
	}
}

// Follow waits for what ends this node's promise.
func (h *Holder) Follow(ctx context.Context) (ocf.ExitCode, error) {
	given, bound := h.Current()
	if !bound {
		return ocf.Success, nil
	}
	if !h.server.Replay.InProgress() {
		time.Sleep(followDelay)
	}
	ctx, cancel := context.WithTimeout(ctx, given.Since.Add(Timeout).Sub(h.host.Now()))
	defer cancel()
	appeared := h.awaitPrimary(ctx)
	var halted time.Time
	for ctx.Err() == nil {
		if !h.isCurrent(given) { // it was ended, or a later vote has a process of its own
			h.wakeReleased()
			return ocf.Success, nil
		}
		p, _ := h.Current()
		select {
		case up := <-appeared:
			h.ResumeOnNewPrimary(ctx, p, up)
			return ocf.Success, nil
		case <-time.After(followInterval):
		}
		if p.Promoting {
			if heard, err := h.db.PromotionSignalled(); err == nil && heard {
				h.Release()
				return ocf.Success, nil
			}
		} else if time.Since(halted) > haltRecheckInterval {
			if found, err := h.db.HaltReceiver(ctx); found { // one may have come after the replay
				halted = time.Now()
			} else if err != nil && ctx.Err() == nil {
				h.log.Warnf("this node has voted, and may confirm WAL to the old primary: %v", err)
			}
		}
	}
	h.expire(given)
	return ocf.Success, nil
}

// wakeReleased is for a promise that another process has ended while this one halted the receiver.
func (h *Holder) wakeReleased() {
	if _, bound := h.Current(); !bound {
		h.Release()
	}
}

// awaitPrimary gives the new primary as soon as it answers.
func (h *Holder) awaitPrimary(ctx context.Context) <-chan pg.Upstream {
	appeared := make(chan pg.Upstream, 1)
	go func() {
		if up, there, err := h.db.AwaitPrimary(ctx); there {
			appeared <- up
		} else if err != nil {
			h.log.Infof("the new primary cannot be waited for: %v", err)
		}
	}()
	return appeared
}

// ResumeOnNewPrimary lets the WAL receiver connect to a new primary, unless this node's log has diverged from that one's: then the
// receiver would confirm commits that this node does not hold, and the monitor stops the instance.
// In doubt it stays halted, too, until a monitor knows better.
func (h *Holder) ResumeOnNewPrimary(ctx context.Context, p Marker, up pg.Upstream) {
	v := h.divergence.OnNewPrimary(ctx, up)
	if v.Outcome == diverge.Follows {
		h.Release() // first: clients wait for it, and the log starts a program
		h.log.Infof("there is a new primary: the WAL receiver goes on")
		return
	}
	h.log.Warnf("this node cannot follow the new primary, and does not connect to it")
	p.Diverged = true
	_ = h.Write(p)
	if h.endReplay(ctx) && v.Outcome == diverge.Diverged {
		_ = h.divergence.Report(ctx, v.Divergence)
	}
}

// expire is for a vote after which no new primary has appeared: it takes back the vote, and then ends its promise. A
// later vote has a promise of its own, which is not touched.
func (h *Holder) expire(given Marker) {
	ctx := context.Background() // the time of the wait is over, and withdraw has its own
	if !h.isCurrent(given) {
		return
	}
	if h.promotionInProgress(ctx, given.Renewals) {
		given.Since, given.Renewals = h.host.Now(), given.Renewals+1
		if h.Write(given) == nil {
			h.startFollower(ctx)
			return
		}
	}
	h.log.Infof("there is no new primary within %s of this node's vote: the vote is taken back", Timeout)
	h.ballots.Withdraw(ctx)
	time.Sleep(withdrawalDelay)
	if p, _ := h.Current(); h.isCurrent(given) {
		h.endUnlessLeft(ctx, p)
	}
}

// promotionInProgress says whether the cluster's record tells of another node's promotion that was begun, and not of its end: the
// new primary may have much to replay. For a minute it is enough that it was begun since this node voted. After that, and
// without a vote, Pacemaker has to hold that node for promoted.
func (h *Holder) promotionInProgress(ctx context.Context, renewed int) bool {
	record, err := h.records.ReadBriefly(ctx)
	if err != nil || record == nil || len(record.Next) == 0 || renewed >= maxRenewalsWhilePromoted {
		return false
	}
	node := record.Next[len(record.Next)-1].Rule.Primary
	if node == h.req.Node() {
		return false
	}
	if renewed < maxRenewals {
		if votes, _ := h.ballots.PresentVotes(ctx, []string{h.req.Node()}); len(votes) > 0 && record.Serial > votes[0].Serial {
			return true
		}
	}
	ctx, cancel := context.WithTimeout(ctx, timing.AttrdTimeout)
	defer cancel()
	state, _ := h.crm.State(ctx)
	i, found := state.On(h.req.Instance, node)
	return found && !i.Failed && (i.Role == crm.RolePromoted || i.Pending == crm.Promoting)
}

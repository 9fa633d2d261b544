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
	// followPause comes first: there is no new primary so soon, and the election needs the processor.
	followPause = 100 * time.Millisecond

	// followEvery is the pause between two looks at what becomes of the promise.
	followEvery = 20 * time.Millisecond

	// haltedFor is how long a halted receiver is trusted to be halted still. To look again means to read all processes.
	haltedFor = 10 * followEvery
)

// followLater starts the process that waits for the new primary.
func (hd *Holder) followLater(ctx context.Context) {
	if err := hd.launcher.Start(ctx, background.FollowNewPrimary); err != nil {
		hd.log.Warnf("the WAL receiver goes on at the next monitor only: %v", err)
	}
}

// Follow waits for what ends this node's promise.
func (hd *Holder) Follow(ctx context.Context) (ocf.ExitCode, error) {
	given, bound := hd.Current()
	if !bound {
		return ocf.Success, nil
	}
	if !hd.server.IsReplaying() {
		time.Sleep(followPause)
	}
	ctx, cancel := context.WithTimeout(ctx, given.Given.Add(Timeout).Sub(hd.host.Now()))
	defer cancel()
	appeared := hd.newPrimary(ctx)
	var halted time.Time
	for ctx.Err() == nil {
		if !hd.stands(given) { // it was ended, or a later vote has a process of its own
			hd.wakeReleased()
			return ocf.Success, nil
		}
		p, _ := hd.Current()
		select {
		case up := <-appeared:
			hd.ResumeOnNewPrimary(ctx, p, up)
			return ocf.Success, nil
		case <-time.After(followEvery):
		}
		if p.Ordered {
			if heard, err := hd.db.PromotionSignalled(); err == nil && heard {
				hd.Release()
				return ocf.Success, nil
			}
		} else if time.Since(halted) > haltedFor {
			if found, err := hd.db.HaltReceiver(ctx); found { // one may have come after the replay
				halted = time.Now()
			} else if err != nil && ctx.Err() == nil {
				hd.log.Warnf("this node has voted, and may confirm WAL to the old primary: %v", err)
			}
		}
	}
	hd.expire(given)
	return ocf.Success, nil
}

// wakeReleased is for a promise that another process has ended while this one halted the receiver.
func (hd *Holder) wakeReleased() {
	if _, bound := hd.Current(); !bound {
		hd.Release()
	}
}

// newPrimary gives the new primary as soon as it answers.
func (hd *Holder) newPrimary(ctx context.Context) <-chan pg.Upstream {
	appeared := make(chan pg.Upstream, 1)
	go func() {
		if up, there, err := hd.db.AwaitPrimary(ctx); there {
			appeared <- up
		} else if err != nil {
			hd.log.Infof("the new primary cannot be waited for: %v", err)
		}
	}()
	return appeared
}

// ResumeOnNewPrimary lets the WAL receiver connect to a new primary, unless this node's log has diverged from that one's: then the
// receiver would confirm commits that this node does not hold, and the monitor stops the instance.
// In doubt it stays halted, too, until a monitor knows better.
func (hd *Holder) ResumeOnNewPrimary(ctx context.Context, p HaltedReceiver, up pg.Upstream) {
	v := hd.divergence.OnNewPrimary(ctx, up)
	if v.Outcome == diverge.Follows {
		hd.Release() // first: clients wait for it, and the log starts a program
		hd.log.Infof("there is a new primary: the WAL receiver goes on")
		return
	}
	hd.log.Warnf("this node cannot follow the new primary, and does not connect to it")
	p.Diverged = true
	_ = hd.Note(p)
	if hd.endReplay(ctx) && v.Outcome == diverge.Diverged {
		_ = hd.divergence.Report(ctx, v.Divergence)
	}
}

// endReplay ends a server that still replays a log which may not be the new primary's, and says whether there was one. At the
// end of the replay its WAL receiver would connect, and confirm what it does not hold. The next start judges the instance.
func (hd *Holder) endReplay(ctx context.Context) bool {
	if !hd.server.IsReplaying() {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, Timeout)
	defer cancel()
	if err := hd.db.Shutdown(ctx, pg.Immediate); err != nil {
		hd.log.Warnf("the server that replays a diverged log cannot be ended: %v", err)
	}
	return true
}

// expire is for a vote after which no new primary has appeared: it takes back the vote, and then ends its promise. A
// later vote has a promise of its own, which is not touched.
func (hd *Holder) expire(given HaltedReceiver) {
	ctx := context.Background() // the time of the wait is over, and withdraw has its own
	if !hd.stands(given) {
		return
	}
	if hd.promotionGoesOn(ctx, given.Renewed) {
		given.Given, given.Renewed = hd.host.Now(), given.Renewed+1
		if hd.Note(given) == nil {
			hd.followLater(ctx)
			return
		}
	}
	hd.log.Infof("there is no new primary within %s of this node's vote: the vote is taken back", Timeout)
	hd.ballots.Withdraw(ctx)
	time.Sleep(takenBackWait)
	if p, _ := hd.Current(); hd.stands(given) {
		hd.endUnlessLeft(ctx, p)
	}
}

// promotionGoesOn says whether the cluster's record tells of another node's promotion that was begun, and not of its end: the
// new primary may have much to replay. For a minute it is enough that it was begun since this node voted. After that, and
// without a vote, Pacemaker has to hold that node for promoted.
func (hd *Holder) promotionGoesOn(ctx context.Context, renewed int) bool {
	record, err := hd.records.ReadBriefly(ctx)
	if err != nil || record == nil || len(record.Next) == 0 || renewed >= renewalsWhilePromoted {
		return false
	}
	node := record.Next[len(record.Next)-1].Rule.Primary
	if node == hd.req.Node() {
		return false
	}
	if renewed < mostRenewals {
		if votes, _ := hd.ballots.PresentVotes(ctx, []string{hd.req.Node()}); len(votes) > 0 && record.Serial > votes[0].Serial {
			return true
		}
	}
	ctx, cancel := context.WithTimeout(ctx, timing.AttrdTimeout)
	defer cancel()
	state, _ := hd.crm.State(ctx)
	i, found := state.On(hd.req.Instance, node)
	return found && !i.Failed && (i.Role == crm.RolePromoted || i.Pending == crm.Promoting)
}

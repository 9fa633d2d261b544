package hold

import (
	"context"
	"time"

	"pgsqlms/internal/agent/diverge"
	"pgsqlms/internal/background"
	"pgsqlms/internal/command"
	"pgsqlms/internal/ocf"
	"pgsqlms/internal/pg/remote"
	"pgsqlms/internal/wal"
)

// With synchronous replication nobody can write until a standby streams from the new primary. By then no action runs on the
// standby, and no earlier action may wait for that moment. So a vote starts the follower, a background process that waits for
// the new primary, resumes the WAL receiver, and exits.

const (
	// followDelay is the follower's first pause: there is no new primary so soon, and the election needs the CPU.
	followDelay = 100 * time.Millisecond

	// followInterval is the pause between two reads of the marker.
	followInterval = 20 * time.Millisecond

	// haltRecheckInterval is how long a halted receiver is trusted to stay halted. A check has to read all processes.
	haltRecheckInterval = 10 * followInterval
)

// startFollower starts the background process that runs Follow.
func (h *Holder) startFollower(ctx context.Context) {
	if err := h.Launcher.Start(ctx, background.FollowNewPrimary); err != nil {
		h.Log.Warnf("the WAL receiver goes on at the next monitor only: %v", err)
	}
}

// Follow is the follower: it keeps the receiver halted until there is a new primary, this node is promoted, or the hold runs out.
func (h *Holder) Follow(ctx context.Context) (ocf.ExitCode, error) {
	own, held := h.Current()
	if !held {
		return ocf.Success, nil
	}
	if !h.Replay.InProgress(ctx) {
		time.Sleep(followDelay)
	}
	ctx, cancel := context.WithTimeout(ctx, own.Since.Add(Timeout).Sub(h.Host.Now()))
	defer cancel()
	appeared := h.awaitPrimary(ctx)
	var halted time.Time
	for ctx.Err() == nil {
		if !h.isCurrent(own) { // a later vote has its own follower
			h.handleCurrent(ctx, holdChanged)
			return ocf.Success, nil
		}
		s, m := h.read()
		select {
		case up := <-appeared:
			h.ResumeOnNewPrimary(ctx, m, up)
			return ocf.Success, nil
		case <-time.After(followInterval):
		}
		e := polled
		if time.Since(halted) > haltRecheckInterval { // PostgreSQL starts a receiver at the end of its replay
			e = haltUnverified
		}
		switch r := h.handle(ctx, s, m, e); {
		case r.released:
			return ocf.Success, nil
		case r.receiverFound:
			halted = time.Now()
		case r.err != nil && ctx.Err() == nil:
			h.Log.Warnf("this node has voted, and may acknowledge WAL to the old primary: %v", r.err)
		}
	}
	h.expire(own)
	return ocf.Success, nil
}

// awaitPrimary returns a channel that delivers the new primary as soon as it answers. A timeline later than this standby's is not
// enough: a standby that lags by a promotion would take the primary that is being replaced for the new one.
// If the new primary lacks this standby's slot, the standby gives that up first: the primary creates slots only for those that stream.
//
// The questions end with the hold, but do not see its deadline. The hosts of a list share the time that is left, so the last question
// would skip an old primary that the WAL receiver then reaches.
//
// If the agent keeps that list, only the candidate is asked, and then put first: the lost node would delay each question, and then the
// WAL receiver. If the order cannot be changed, the answer does not tell where the receiver connects, and all hosts are asked.
func (h *Holder) awaitPrimary(hold context.Context) <-chan remote.Upstream {
	ctx, cancel := context.WithCancel(context.WithoutCancel(hold))
	context.AfterFunc(hold, cancel)
	appeared := make(chan remote.Upstream, 1)
	replaced, candidate := h.replacedTimeline(), h.Req.Transition().Candidate
	await := func(host string) (remote.Upstream, bool, error) {
		up, found, err := h.DB.AwaitPrimary(ctx, host)
		for found && (up.Timeline <= replaced || up.LacksSlot()) {
			if up.Timeline > replaced {
				h.Slots.LeaveSlot(hold, up.Cause)
			}
			if command.Pause(ctx, followDelay) != nil {
				return up, false, nil
			}
			up, found, err = h.DB.AwaitPrimary(ctx, host)
		}
		return up, found, err
	}
	go func() {
		if candidate != "" && candidate != h.Req.Node() && h.Hosts.CanLead(ctx) {
			if up, found, _ := await(candidate); found && (up.Divergence != nil || h.Hosts.Lead(ctx, candidate)) {
				appeared <- up
				return
			}
		}
		if up, found, err := await(""); found {
			appeared <- up
		} else if err != nil && ctx.Err() == nil {
			h.Log.Infof("the new primary cannot be waited for: %v", err)
		}
	}()
	return appeared
}

// replacedTimeline returns the timeline of the primary that this vote replaces, or zero if there is none. It goes by the record
// on this node's disk, which a reboot does not lose.
func (h *Holder) replacedTimeline() wal.Timeline {
	return h.Records.Stored().Record.TimelineReplacedBy(h.Req.Transition().Candidate)
}

// ResumeOnNewPrimary lets the WAL receiver connect to the new primary, unless this node has diverged from it. The receiver would
// then acknowledge commits that this node does not have, so it stays halted, and the monitor stops the instance. In doubt it
// stays halted, too, until a monitor knows more.
func (h *Holder) ResumeOnNewPrimary(ctx context.Context, m Marker, up remote.Upstream) {
	v := h.Divergence.OnNewPrimary(ctx, up)
	if v.Outcome == diverge.Follows {
		h.handle(ctx, m.state(), m, safeToResume) // first: clients wait for it, and logging starts a program
		h.Log.Infof("there is a new primary: the WAL receiver goes on")
		return
	}
	h.Log.Warnf("this node cannot follow the new primary, and does not connect to it")
	if h.handle(ctx, m.state(), m, unsafeToResume).replayEnded && v.Outcome == diverge.Diverged {
		_ = h.Divergence.Report(ctx, v.Divergence)
	}
}

package hold

import (
	"context"
	"time"

	"pgsqlms/internal/agent/diverge"
	"pgsqlms/internal/ocf"
	"pgsqlms/internal/pg/remote"
	"pgsqlms/internal/pg/wal"
	"pgsqlms/internal/sys/background"
	"pgsqlms/internal/sys/runner"
)

// With synchronous replication no client can write until a standby streams from the new primary. By then no action runs
// on the standby, and no earlier action may wait for that moment. So a vote starts the follower, the background process
// "pgsqlms follow-new-primary". It looks for the new primary every 20 ms, resumes the WAL receiver, and exits.
//
// The resumed receiver exits, and PostgreSQL starts a new one. That also speeds up the failover. Example: n1 loses
// power, and n2 is promoted. The receiver of n3 is still connected to n1, and would notice the loss only by a timeout.
// The commits of n2 would wait all that time.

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

// Follow is the follower: it keeps the receiver halted until there is a new primary, this node is promoted, or the hold
// runs out.
func (h *Holder) Follow(ctx context.Context) (ocf.ExitCode, error) {
	own, exists := h.Current()
	if !exists {
		return ocf.Success, nil
	}
	if !h.Replay.InProgress(ctx) {
		time.Sleep(followDelay)
	}
	ctx, cancel := context.WithTimeout(ctx, own.Since.Add(Timeout).Sub(h.Host.Now()))
	defer cancel()
	appeared := h.awaitPrimary(ctx)
	var haltVerifiedAt time.Time
	var awaitsRestart bool
	for ctx.Err() == nil {
		if !h.isCurrent(own) { // a later vote has its own follower
			h.handleCurrent(ctx, holdChanged)
			return ocf.Success, nil
		}
		s, m := h.read()
		select {
		case up := <-appeared:
			h.ResumeOnNewPrimary(ctx, m, up)
			if !up.AtCutRecord {
				return ocf.Success, nil
			}
			awaitsRestart = true // until then the standby may start a receiver, which must be halted, too
			continue
		case <-time.After(followInterval):
		}

		// The halt is repeated. Example: n3 votes while it still replays, so there is no receiver to halt. At the end
		// of the replay PostgreSQL starts a receiver, which would stream from n1.
		e := polled
		if time.Since(haltVerifiedAt) > haltRecheckInterval {
			e = haltUnverified
		}
		switch r := h.handle(ctx, s, m, e); {
		case r.released:
			return ocf.Success, nil
		case r.receiverFound:
			haltVerifiedAt = time.Now()
		case r.err != nil && ctx.Err() == nil:
			h.Log.Warnf("this node has voted, and may acknowledge WAL to the old primary: %v", r.err)
		}
	}
	if !awaitsRestart {
		h.expire(own)
	}
	return ocf.Success, nil
}

// awaitPrimary returns a channel that delivers the new primary as soon as it answers.
func (h *Holder) awaitPrimary(hold context.Context) <-chan remote.Upstream {
	// The queries end with the hold, but do not see its deadline, because the hosts of a list share the time that is
	// left. Example: n1 has outlived its fencing, and comes before n2 in the list of n3. The last query would have too
	// little time for n1, and find n2. n3 would resume its WAL receiver, which then reaches n1.
	ctx, cancel := context.WithCancel(context.WithoutCancel(hold))
	context.AfterFunc(hold, cancel)
	appeared := make(chan remote.Upstream, 1)
	replaced, candidate := h.replacedTimeline(), h.Req.Transition().Candidate
	await := func(host string) (remote.Upstream, bool, error) {
		primary, found, err := h.DB.AwaitPrimary(ctx, host)
		for found {
			// A later timeline than this standby's is not enough: the old primary may have begun one that this standby
			// has not reached yet. After a wrong fencing, the standby would take it for the new primary (invariant 5).
			isNew := primary.Timeline > replaced
			if isNew && !primary.LacksSlot() {
				h.Hosts.Addresses.BeforeConnect(ctx)
				break
			}
			if isNew {
				// The new primary lacks this standby's slot, and creates slots only for standbys that stream. So the
				// standby gives up the slot first, or each node would wait for the other.
				h.Slots.LeaveSlot(hold, primary.Cause)
			}
			if runner.Pause(ctx, followDelay) != nil {
				return primary, false, nil
			}
			primary, found, err = h.DB.AwaitPrimary(ctx, host)
		}
		return primary, found, err
	}
	go func() {
		// If the agent keeps the list of hosts, only the candidate is asked, and then named alone. The lost n1 would
		// delay each query, and then the WAL receiver. The list changes only once the candidate is the primary: after
		// an earlier reload, the replay would stop until the halted receiver has exited.
		if candidate != "" && candidate != h.Req.Node() && h.Hosts.CanLead(ctx) {
			if primary, found, _ := await(candidate); found {
				staysHalted := primary.Divergence != nil
				if staysHalted || h.Hosts.Confine(ctx, candidate) {
					appeared <- primary
					return
				}
			}
		}

		// If the list cannot be changed, the candidate's answer does not tell where the receiver connects. So all
		// hosts are asked.
		if primary, found, err := await(""); found {
			appeared <- primary
		} else if err != nil && ctx.Err() == nil {
			h.Log.Infof("the new primary cannot be waited for: %v", err)
		}
	}()
	return appeared
}

// replacedTimeline returns the timeline of the primary that this vote replaces, or zero if there is none. It goes by
// the record on this node's disk, which a reboot does not lose.
func (h *Holder) replacedTimeline() wal.Timeline {
	return h.Records.Stored().Record.TimelineReplacedBy(h.Req.Transition().Candidate)
}

// ResumeOnNewPrimary lets the WAL receiver connect to the new primary, if this node can follow that primary.
func (h *Holder) ResumeOnNewPrimary(ctx context.Context, m Marker, up remote.Upstream) {
	v := h.Divergence.OnNewPrimary(ctx, up)
	if v.Outcome == diverge.Follows && h.mayConnect(ctx, up) {
		h.handle(ctx, m.state(), m, safeToResume) // first: clients wait for it, and logging starts a program
		h.Log.Infof("there is a new primary: the WAL receiver goes on")
		return
	}

	// The receiver of a diverged node stays halted, and the monitor stops the instance. Example: n3 has WAL up to
	// LSN 300, and n2 is promoted at LSN 200. n3 would confirm commits of n2 up to LSN 300, which it does not have. In
	// doubt the receiver stays halted, too, until a monitor knows more.
	if up.AtCutRecord {
		h.Log.Infof("the new primary has dropped this node's last, incomplete WAL record: a restart must come first")
	} else {
		h.Log.Warnf("this node cannot follow the new primary, and does not connect to it")
	}
	if h.handle(ctx, m.state(), m, unsafeToResume).replayEnded && v.Outcome == diverge.Diverged {
		_ = h.Divergence.Report(ctx, v.Divergence)
	}
}

package standby

import (
	"context"
	"time"

	"pgsqlms/internal/agent/diverge"
	"pgsqlms/internal/agent/score"
	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/agent/vote"
	"pgsqlms/internal/pg/datadir"
	"pgsqlms/internal/pg/query"
	"pgsqlms/internal/pg/remote"
	"pgsqlms/internal/pg/wal"
)

// electionShare is the most that an election gets of a monitor's remaining time.
const electionShare = 0.7

// check examines a standby that is up. It returns an error if the standby has diverged, because it then serves data
// that never were the cluster's and will not recover by itself, or if it needs a restart.
func (sb *Monitor) check(ctx context.Context, status query.Status) error {
	if restartDue, err := sb.ReviewHold(ctx); restartDue || err != nil {
		return err
	}
	sb.Server.EndOldRestorePause()
	if status.Conflict || !status.Streams() {
		sb.ClearReplay(ctx, status.Streams())
	}
	lacksPrimary, settled := !status.Streams() || sb.Receiver.StaysHalted() || sb.repeatsEndOfTimeline(status), true
	if !lacksPrimary {
		lacksPrimary, settled = sb.streamsWithoutPrimary(ctx, status)
	}
	if lacksPrimary {
		sb.pauseArchiveAtLoss(status)
		return sb.run(ctx, status, Observation{Event: DoesNotStream, Replay: status.Replay})
	}
	sb.ClearTrouble(ctx)
	sb.verifyScoreInLongHold(ctx)
	if !settled {
		sb.NoteNotStreaming()
	}
	sb.Status.PublishVersion(ctx)
	sb.List.PrepareStandby(ctx, status)
	sb.List.NoteContact()
	if status.Closed == datadir.NotClosed {
		sb.Restarts.Monitor(ctx)
		sb.Slots.MonitorStandby(ctx, status)
	}
	return nil
}

// verifyScoreInLongHold checks that this node's promotion score is in the CIB, once its hold has been extended. A
// halted WAL receiver may still seem to stream, and then no election makes that check.
//
// Example: n1 loses power, and n2 votes. The CIB loses the score of n2, and Pacemaker aborts the promotion. attrd still
// has the score, so the follower takes the promotion for due, and would extend the hold for a minute.
func (sb *Monitor) verifyScoreInLongHold(ctx context.Context) {
	if m, _ := sb.Receiver.Current(); m.Renewals == 0 || !sb.Req.Recurring() {
		return
	}
	ctx, cancel := timing.Part(ctx, timing.MonitorShare)
	defer cancel()
	if scores, err := sb.Scores.Read(ctx, []string{sb.Req.Node()}); err == nil {
		sb.Scores.RewriteLost(ctx, scores)
	}
}

// repeatsEndOfTimeline reports whether the WAL receiver streams a timeline that the cluster has left, and that is
// replayed to its end. A standby whose target timeline is stale requests the last segment again and again, and shows
// "streaming" while that arrives.
func (sb *Monitor) repeatsEndOfTimeline(status query.Status) bool {
	record := sb.Records.Stored().Record
	if record == nil || status.Replay == nil {
		return false
	}
	replayed := wal.Position{Timeline: status.Receiver.Timeline, LSN: *status.Replay}
	return record.History.Onward(replayed) != replayed
}

// MonitorRefused monitors a standby that refuses the agent's connection. It votes if no node has a promotion score.
func (sb *Monitor) MonitorRefused(ctx context.Context) {
	sb.Upstream.Leave(ctx, "PostgreSQL refuses the agent")
	// Only remedies fail, and none is tried.
	_ = sb.run(ctx, query.Status{}, Observation{Event: DoesNotStream, AgentRefused: true})
}

// ClearTrouble handles a standby that streams. If it did not before, this clears its status and withdraws its vote,
// because from now on it receives more WAL than the vote says. A WAL receiver that is halted for a vote only seems to
// stream, so that vote stays, and so does the reason for which a promotion was given up.
func (sb *Monitor) ClearTrouble(ctx context.Context) {
	o := Observation{Event: Streams, Leftovers: sb.Voter.HasCandidacy() || sb.Status.ShowsMoreThanWarning()}
	if _, d := Step(sb.State.Get(), o); d.Action != Clear {
		return
	}
	if _, halted := sb.Receiver.Current(); halted {
		sb.Status.ShowWarning(ctx)
		return
	}
	if sb.Status.ShowsMoreThanWarning() {
		sb.Status.ShowText(ctx, "")
	}
	sb.Voter.EndCandidacy(ctx)
	sb.step(o) // last, so that the next monitor repeats this if the action is killed
}

// NoteNotStreaming makes the next monitor that finds the standby not streaming look for a primary at once.
func (sb *Monitor) NoteNotStreaming() { sb.step(Observation{Event: Started}) }

// ScoresDue reports whether this monitor checks that the promotion scores are in the CIB.
func (sb *Monitor) ScoresDue() bool {
	return sb.Req.Recurring() && sb.State.Get().scoresDue(sb.Req.Interval)
}

// step applies an observation to the state, and returns the decision.
func (sb *Monitor) step(o Observation) (d Decision) {
	o.Interval, o.Recurring = sb.Req.Interval, sb.Req.Recurring()
	sb.State.Update(func(s *State) { *s, d = Step(*s, o) })
	return d
}

// run carries out the decisions of Step, and passes it their results, until nothing is left to do.
func (sb *Monitor) run(ctx context.Context, status query.Status, o Observation) error {
	for {
		switch d := sb.step(o); d.Action {
		case Elect:
			o = sb.elect(ctx, d, o.AgentRefused, o.Replay)
		case AskPrimary:
			o = Observation{Event: PrimaryAsked, Answer: sb.askPrimary(ctx, d)}
			if o.Answer.Upstream.Cause.Removed() {
				o.Archive = sb.archiveUse(ctx, status)
			}
		case ShowAwaited:
			sb.Status.Show(ctx, o.Awaited)
			return nil
		case Remedy:
			return sb.remedy(ctx, o.Answer, d.Remedies)
		case Nothing, Clear: // Clear follows only Streams, which ClearTrouble handles
			return nil
		}
	}
}

func (sb *Monitor) askPrimary(ctx context.Context, d Decision) diverge.Answer {
	if d.DialTimeout > 0 {
		ctx = remote.WithDialTimeout(ctx, d.DialTimeout)
	}
	return diverge.AskPatiently(ctx, d.Timeout, sb.Server.AskPrimary)
}

// elect finds out whether there is a primary, and takes part in an election if there is none.
func (sb *Monitor) elect(ctx context.Context, d Decision, agentRefused bool, replay *wal.LSN) Observation {
	options := vote.NominateOptions{
		WaitForLastPrimary: d.Election.WaitForLastPrimary, VerifyScores: d.Election.VerifyScores,
	}
	if d.Election.DoubtStopped {
		options.Abandoned = func(scores map[string]int) bool {
			return sb.scoresAreLeftOver(ctx, scores, d.Election.DoubtScores)
		}
	}
	wait, cancel := electionContext(ctx, d.Timeout)
	defer cancel()
	result, err := sb.Voter.Nominate(wait, options)

	o := Observation{Event: PrimaryExpected, AgentRefused: agentRefused, ScoreRenewed: result.Renewed, Replay: replay}
	switch {
	case err != nil:
		sb.Log.Warnf("it is not known whether a node should be promoted: %v", err)
		o.Event = ElectionFailed
	case result.Waiting.Text != "":
		o.Event, o.Awaited = ElectionWaits, result.Waiting
		sb.Server.ResumeRestore() // the election may wait for WAL that only the archive has
	case !agentRefused && sb.Receiver.HasJustVoted():
		o.Event = JustVoted
	}
	return o
}

// electionContext limits ctx to timeout and to electionShare of its time. With a timeout of zero it sets no limit.
func electionContext(ctx context.Context, timeout time.Duration) (context.Context, context.CancelFunc) {
	if timeout == 0 {
		return ctx, func() {}
	}
	ctx, cancelShare := timing.Part(ctx, electionShare)
	ctx, cancel := context.WithTimeout(ctx, timeout)
	return ctx, func() { cancel(); cancelShare() }
}

// scoresAreLeftOver reports whether Pacemaker says that no node is promoted, and that only stopped instances have a
// score or, if all scores are doubted, that no action is pending. Without an answer, a primary is assumed: one that
// only this node cannot reach keeps acknowledging commits, and a vote given meanwhile would say less and less about
// what this node holds.
func (sb *Monitor) scoresAreLeftOver(ctx context.Context, scores map[string]int, doubtAll bool) bool {
	if own, has := scores[sb.Req.Node()]; has && own >= 0 && !doubtAll {
		return false
	}
	ctx, cancel := timing.Part(ctx, timing.MonitorShare)
	defer cancel()
	v, vacant := sb.Peers.Vacancy(ctx)
	return vacant && (doubtAll && !v.Busy || !score.AnyPromotableBut(scores, v.Stopped...))
}

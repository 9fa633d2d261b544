package standby

import (
	"context"
	"time"

	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/agent/vote"
	"pgsqlms/internal/pg"
	"pgsqlms/internal/wal"
)

const (

	// electionPart is the part of a monitor's time that these questions get at most while there is no primary.
	electionPart = 0.7
)

// Pacemaker promotes nobody without a promotion score of 0 or more, and only a primary
// hands out scores. When no node has one, because all of the cluster was down, or
// because an election awaits somebody's vote, the standbys find out by themselves who
// is to be promoted: whoever is started, and every standby's monitor.

// patience is how long the monitors of a standby without a primary still wait for the node
// of the last promotion and for the votes of all nodes that are up. After that the election
// is between those that have voted.
var patience = timing.Debounce{Monitors: 3, Span: 30 * time.Second}

// watch looks after a standby that is up. One that streams costs nothing. One that does
// not is asked why: there may be no primary, or it cannot follow the one there is. A
// diverged one is an error: it serves what never was in the cluster's database, and
// will not get better by waiting.
func (sb *Monitor) check(ctx context.Context, status pg.Status) error {
	sb.followRecord(ctx, status)
	if err := sb.receiver.RefuseDiverged(ctx); err != nil {
		return err
	}
	if status.Streams() && !sb.receiver.StaysHalted() {
		sb.ClearTrouble(ctx)
		sb.status.PublishVersion(ctx)
		sb.list.PrepareStandby(ctx, status)
		sb.list.NoteContact()
		sb.restarts.Monitor(ctx)
		sb.slots.MonitorStandby(ctx)
		return nil
	}
	if !sb.req.Recurring() {
		return nil
	}
	if !sb.state.Get().NotStreaming { // the monitor of a standby that has just been started, or has just lost its primary
		sb.state.Update(func(st *State) { st.NotStreaming = true })
		return nil
	}
	wait, cancel := sb.electionWait(ctx)
	defer cancel()
	result, err := sb.voter.Nominate(wait, vote.NominateOptions{Patient: sb.isPatient(), VerifyScores: sb.ScoresDue(), Abandoned: func() bool { return sb.abandoned(ctx) }})
	waiting := result.Waiting
	if result.Renewed {
		sb.state.Update(func(st *State) { st.PrimaryUnreachableCount = 0 })
	}
	sb.countUndecided(err)
	if err != nil {
		sb.log.Warnf("it is not known whether a node should be promoted: %v", err)
		return nil
	}
	if waiting.Text == "" {
		if sb.receiver.HasJustVoted() {
			return nil
		}
		sb.state.Update(func(st *State) {
			st.NoPrimaryCount, st.NotStreamingCount = 0, st.NotStreamingCount+1
			st.countSameReplay(status.Replay)
		})
		return sb.DiagnoseStandby(ctx)
	}
	sb.state.Update(func(st *State) {
		st.NoPrimaryCount, st.NotStreamingCount = st.NoPrimaryCount+1, 0
		st.countSameReplay(nil)
	})
	if sb.state.Get().NoPrimaryCount >= sb.req.MonitorsFor(timing.Settled) {
		sb.status.Show(ctx, waiting)
	}
	return nil
}

// MonitorRefused is watch for a standby that cannot say whether it streams: where no node has a
// promotion score, it votes.
func (sb *Monitor) MonitorRefused(ctx context.Context) {
	result, err := sb.voter.Nominate(ctx, vote.NominateOptions{Patient: sb.isPatient(), VerifyScores: sb.ScoresDue()})
	waiting := result.Waiting
	if err != nil {
		sb.log.Warnf("it is not known whether a node should be promoted: %v", err)
		return
	}
	sb.state.Update(func(st *State) {
		if st.NoPrimaryCount++; waiting.Text == "" {
			st.NoPrimaryCount = 0
		}
	})
	if sb.state.Get().NoPrimaryCount >= sb.req.MonitorsFor(timing.Settled) {
		sb.status.Show(ctx, waiting)
	}
}

// ClearTrouble is for a standby that streams again: it forgets what was the matter, and takes back the
// vote given while there was no primary, since from now on the standby receives more than that vote says.
func (sb *Monitor) ClearTrouble(ctx context.Context) {
	if !sb.state.Get().NotStreaming && !sb.voter.HasCandidacy() && !sb.status.ShowsMoreThanWarning() {
		return
	}
	if sb.status.ShowsMoreThanWarning() {
		sb.status.ShowText(ctx, "")
	}
	sb.voter.EndCandidacy(ctx)
	sb.state.Update(func(st *State) {
		st.NotStreaming = false
		st.NoPrimaryCount, st.NotStreamingCount, st.PrimaryUnreachableCount, st.PrimaryAcceptsCount = 0, 0, 0, 0
		st.countSameReplay(nil)
	})
}

// NoteNotStreaming makes the next monitor that finds the standby not streaming look for a primary at once.
func (sb *Monitor) NoteNotStreaming() {
	sb.state.Update(func(st *State) { st.NotStreaming = true })
}

// ScoresDue reports whether this monitor is to look whether the scores stand in the CIB. A standby that has not streamed for a
// while does so now and then: no primary may be left to look after them.
func (sb *Monitor) ScoresDue() bool {
	looks := sb.state.Get().NotStreamingCount
	return sb.req.Recurring() && looks > 0 && looks%sb.req.MonitorsPerSettled() == 0
}

// electionWait is standbyQueryTimeout, and twice as long after each monitor for which that was too short: on a starved machine nobody
// would be promoted for as long as it is starved.
func (sb *Monitor) electionWait(ctx context.Context) (context.Context, context.CancelFunc) {
	ctx, cancelPart := timing.Part(ctx, electionPart)
	ctx, cancel := context.WithTimeout(ctx, timing.StandbyQueryTimeout<<min(sb.state.Get().Undecided, 4))
	return ctx, func() { cancel(); cancelPart() }
}

// countUndecided counts the monitors in a row that could not find out whom to promote.
func (sb *Monitor) countUndecided(err error) {
	sb.state.Update(func(st *State) {
		if st.Undecided++; err == nil {
			st.Undecided = 0
		}
	})
}

// countSameReplay counts the monitors in a row that found the replay at the same place.
func (st *State) countSameReplay(replay *wal.LSN) {
	switch {
	case replay == nil:
		st.LastReplayLSN, st.SameReplayCount = 0, 0
	case st.SameReplayCount > 0 && *replay == st.LastReplayLSN:
		st.SameReplayCount++
	default:
		st.LastReplayLSN, st.SameReplayCount = *replay, 1
	}
}

// abandoned says whether the promotion scores that there are may be those of a cluster
// which has no primary: nobody has answered where it should be for some monitors, and
// Pacemaker holds nobody for promoted. One that merely cannot be reached from this node
// goes on acknowledging, and a vote that is given meanwhile says less and less of what
// this node holds. Where Pacemaker does not say, there is one.
func (sb *Monitor) abandoned(ctx context.Context) bool {
	if sb.state.Get().PrimaryUnreachableCount < sb.req.MonitorsFor(timing.Unreachable) {
		return false
	}
	promoted, told := sb.peers.Promoted(ctx, timing.StandbyQueryTimeout)
	return told && len(promoted) == 0
}

// isPatient says whether this monitor still waits as patience has it.
func (sb *Monitor) isPatient() bool {
	return sb.state.Get().NoPrimaryCount+1 < sb.req.MonitorsFor(patience)
}

// askWait is standbyQueryTimeout for the first monitor that asks and once in settled's time, as there
// are networks on which an answer takes longer than silentPrimaryTimeout.
func (sb *Monitor) askWait() time.Duration {
	if st := sb.state.Get(); st.PrimaryUnreachableCount == 0 || (st.NotStreamingCount-1)%sb.req.MonitorsPerSettled() == 0 {
		return timing.StandbyQueryTimeout
	}
	return timing.SilentPrimaryTimeout
}

// countAnswers counts the monitors in a row in which nobody answered where the primary should
// be, and those in which somebody did who would let this standby stream. After some of the
// former, a promotion score that somebody still has proves no primary.
func (sb *Monitor) countAnswers(answered, willing bool) {
	sb.state.Update(func(st *State) {
		st.PrimaryUnreachableCount++
		if answered {
			st.PrimaryUnreachableCount = 0
		}
		st.PrimaryAcceptsCount++
		if !willing {
			st.PrimaryAcceptsCount = 0
		}
	})
}

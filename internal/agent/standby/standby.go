package standby

import (
	"context"
	"time"

	"pgsqlms/internal/agent/diverge"
	"pgsqlms/internal/agent/nodestatus"
	"pgsqlms/internal/agent/reason"
	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/agent/vote"
	"pgsqlms/internal/ocf"
	"pgsqlms/internal/pg"
	"pgsqlms/internal/wal"
)

const (

	// electionPart is the part of a monitor's time that these questions get at most while there is no primary.
	electionPart = 0.7
)

// watch looks after a standby that is up. One that streams costs nothing. One that does
// not is asked why: there may be no primary, or it cannot follow the one there is. A
// diverged one is an error: it serves what never was in the cluster's database, and
// will not get better by waiting.
func (sb *Monitor) watch(ctx context.Context, status pg.Status) error {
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
		sb.state.Update(func(m *State) { m.NotStreaming = true })
		return nil
	}
	wait, cancel := sb.electionWait(ctx)
	defer cancel()
	result, err := sb.voter.Nominate(wait, vote.NominateOptions{Patient: sb.isPatient(), VerifyScores: sb.ScoresDue(), Abandoned: func() bool { return sb.abandoned(ctx) }})
	waiting := result.Waiting
	if result.Renewed {
		sb.state.Update(func(m *State) { m.PrimaryUnreachableCount = 0 })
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
		sb.state.Update(func(m *State) {
			m.NoPrimaryCount, m.NotStreamingCount = 0, m.NotStreamingCount+1
			m.countSameReplay(status.Replay)
		})
		return sb.DiagnoseStandby(ctx)
	}
	sb.state.Update(func(m *State) {
		m.NoPrimaryCount, m.NotStreamingCount = m.NoPrimaryCount+1, 0
		m.countSameReplay(nil)
	})
	if sb.state.Get().NoPrimaryCount >= sb.req.MonitorsFor(timing.Settled) {
		sb.status.Show(ctx, waiting)
	}
	return nil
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
	sb.state.Update(func(m *State) {
		if m.Undecided++; err == nil {
			m.Undecided = 0
		}
	})
}

// countSameReplay counts the monitors in a row that found the replay at the same place.
func (m *State) countSameReplay(replay *wal.LSN) {
	switch {
	case replay == nil:
		m.LastReplayLSN, m.SameReplayCount = 0, 0
	case m.SameReplayCount > 0 && *replay == m.LastReplayLSN:
		m.SameReplayCount++
	default:
		m.LastReplayLSN, m.SameReplayCount = *replay, 1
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
	sb.state.Update(func(m *State) {
		m.NotStreaming = false
		m.NoPrimaryCount, m.NotStreamingCount, m.PrimaryUnreachableCount, m.PrimaryAcceptsCount = 0, 0, 0, 0
		m.countSameReplay(nil)
	})
}

// DiagnoseStandby finds out why a standby does not stream, by asking the primary what PostgreSQL's
// WAL receiver asks it.
func (sb *Monitor) DiagnoseStandby(ctx context.Context) error {
	wait, cancel := context.WithTimeout(ctx, sb.askWait())
	defer cancel()
	up, err := sb.db.AskPrimary(wait)
	willing := err == nil && up.LetsStream()
	sb.countAnswers(err == nil, willing)
	m := sb.state.Get()
	answer := diverge.Answer{Upstream: up, Err: err}
	if err := sb.divergence.RefuseNotStreaming(ctx, answer); err != nil {
		return err
	}
	if record := sb.records.Stored().Record; up.Timeline != 0 && record.HasLeft(up.Timeline) {
		if _, reason := sb.divergence.OldPrimaryAnswers(ctx, record); reason != nil {
			sb.status.ShowText(ctx, ocf.Explain(reason))
			return nil
		}
	}
	if sb.slots.LeaveSlot(ctx, up.Cause) {
		return nil
	}
	if up.Cause.Removed() {
		if err := sb.recoverRemovedWAL(ctx, m); err != nil {
			return err
		}
	}
	if willing {
		if err := sb.helpToStream(ctx, up, m); err != nil {
			return err
		}
	}
	if m.NotStreamingCount >= sb.req.MonitorsFor(timing.Settled) {
		if err := sb.divergence.RefuseStillNotStreaming(ctx, answer); err != nil {
			return err
		}
	}
	if why := sb.whyNotStreaming(up, err, m.NotStreamingCount); why.Text != "" {
		sb.status.Show(ctx, why)
	}
	return nil
}

// recoverRemovedWAL tries the archive for WAL that the primary has removed, and starts a repair once that has lasted.
func (sb *Monitor) recoverRemovedWAL(ctx context.Context, m State) error {
	if err := sb.useArchive(ctx); err != nil {
		return err
	}
	if m.NotStreamingCount >= sb.req.MonitorsFor(timing.Settled) {
		sb.divergence.RepairLost(ctx)
	}
	return nil
}

// helpToStream is for a standby that the primary would let stream, and that does not.
func (sb *Monitor) helpToStream(ctx context.Context, up pg.Upstream, m State) error {
	if err := sb.passArchive(ctx); err != nil {
		return err
	}
	if m.SameReplayCount >= sb.req.MonitorsFor(timing.Settled) && sb.restartHelps(ctx, up) {
		if up.AtPartialRecord {
			return reason.PartialRecord.With(up.Timeline, sb.conf.DataDir)
		}
		return reason.StaleTargetTimeline.With(up.StaleTargetTimeline, up.Timeline, sb.conf.DataDir)
	}
	if sb.mayReconnect(m.PrimaryAcceptsCount) && sb.db.RestoreHangs(0) == "" { // its end would have the archive asked from the beginning
		sb.reconnect(ctx, up.Address)
	}
	return nil
}

// whyNotStreaming is why a standby does not stream, once that has lasted for so many monitors.
func (sb *Monitor) whyNotStreaming(up pg.Upstream, asked error, times int) (why nodestatus.Notice) {
	switch {
	case asked != nil && times >= sb.req.MonitorsFor(timing.Unreachable), pg.IsConninfoRefused(asked): // which does not pass by itself
		why.Text = "does not stream: " + asked.Error()
	case asked != nil || times < sb.req.MonitorsFor(timing.Settled):
	case up.Refusal != "":
		why = nodestatus.Notice{Subject: string(up.Cause), Text: "does not stream: " + up.Refusal}
	case up.Divergence != nil && up.Divergence.Unread:
		why.Text = "does not stream: its last WAL was not read in time, and may not be the primary's; run pgsqlms rejoin here"
	case up.Replaying:
		why.Text = "does not stream yet: it replays the WAL that it was started with"
	default:
		why.Text = "does not stream, though the primary would let it"
	}
	return why
}

// restartHelps says whether the instance waits for a timeline that is not the cluster's, or for the end of a record that is lost.
// It is asked for once for each timeline of the primary's: where an archive brings its
// history file at every start, the file's age proves nothing.
func (sb *Monitor) restartHelps(ctx context.Context, up pg.Upstream) bool {
	if up.StaleTargetTimeline == 0 && !up.AtPartialRecord || sb.state.Get().Restarted == up.Timeline {
		return false
	}
	record, err := sb.records.ReadBriefly(ctx)
	if err != nil || record != nil && !record.HasHistory(up.History) {
		return false // it may be somebody's who was promoted by hand
	}
	sb.state.Update(func(m *State) { m.Restarted = up.Timeline })
	return true
}

// askWait is standbyQueryTimeout for the first monitor that asks and once in settled's time, as there
// are networks on which an answer takes longer than silentPrimaryTimeout.
func (sb *Monitor) askWait() time.Duration {
	if m := sb.state.Get(); m.PrimaryUnreachableCount == 0 || (m.NotStreamingCount-1)%sb.req.MonitorsPerSettled() == 0 {
		return timing.StandbyQueryTimeout
	}
	return timing.SilentPrimaryTimeout
}

// countAnswers counts the monitors in a row in which nobody answered where the primary should
// be, and those in which somebody did who would let this standby stream. After some of the
// former, a promotion score that somebody still has proves no primary.
func (sb *Monitor) countAnswers(answered, willing bool) {
	sb.state.Update(func(m *State) {
		m.PrimaryUnreachableCount++
		if answered {
			m.PrimaryUnreachableCount = 0
		}
		m.PrimaryAcceptsCount++
		if !willing {
			m.PrimaryAcceptsCount = 0
		}
	})
}

// mayReconnect says whether the WAL receiver is to be ended that found nobody so far, given
// the monitors in a row that found a primary which would have this standby. Where they come
// often it is the second, as the first may have come while the connection was being made,
// and then one in settled's time: one that takes long would never come about.
func (sb *Monitor) mayReconnect(willing int) bool {
	every := sb.req.MonitorsPerSettled()
	return every == 1 || willing >= 2 && (willing-2)%every == 0
}

// reconnect helps a WAL receiver on that waits for a primary which is no longer there,
// or not yet.
func (sb *Monitor) reconnect(ctx context.Context, address string) {
	restarted, err := sb.db.RestartReceiver(ctx)
	switch {
	case err != nil:
		sb.log.Warnf("the WAL receiver cannot be started again: %v", err)
	case restarted:
		sb.log.Infof("the primary at %s would let this standby stream: the WAL receiver, which waits for something else, was told to start again", address)
	}
}

// Monitor is a monitor's result for an instance in recovery.
func (sb *Monitor) Monitor(ctx context.Context, status pg.Status) (ocf.ExitCode, error) {
	sb.voter.AllowPromotion(ctx)
	sb.cutCascade(ctx, status)
	if err := sb.watch(ctx, status); err != nil {
		return reason.Refuse(err)
	}
	return ocf.Success, nil
}

// State is what the last monitors found of a standby.
type State struct {
	// The last switchover to another node, and the nodes that ran an instance then; see cutCascade.
	Switched time.Time `json:"switched,omitzero"`
	Peers    []string  `json:"peers,omitempty"`

	// Of a standby that does not stream. Each count is of monitors in a row.
	NotStreaming            bool    `json:"lonely,omitempty"`    // the last monitor did not find it streaming
	NoPrimaryCount          int     `json:"alone,omitempty"`     // there was no primary
	Undecided               int     `json:"undecided,omitempty"` // the cluster did not answer in time whom to promote
	NotStreamingCount       int     `json:"mute,omitempty"`      // there was a primary, and it did not stream from it
	LastReplayLSN           wal.LSN `json:"stood,omitempty"`     // how far it had replayed then
	SameReplayCount         int     `json:"stands,omitempty"`    // it had replayed no further than that
	PrimaryUnreachableCount int     `json:"silent,omitempty"`    // nobody answered at the primary's address
	PrimaryAcceptsCount     int     `json:"willing,omitempty"`   // the primary would have let it stream

	// The primary's timeline for which this instance was to be started again; see
	// restartHelps.
	Restarted wal.Timeline `json:"restarted,omitempty"`
}

func (m State) KeptByStart() State { return State{Restarted: m.Restarted} }

// NoteNotStreaming makes the next monitor that finds the standby not streaming look for a primary at once.
func (sb *Monitor) NoteNotStreaming() {
	sb.state.Update(func(m *State) { m.NotStreaming = true })
}

// ScoresDue reports whether this monitor is to look whether the scores stand in the CIB. A standby that has not streamed for a
// while does so now and then: no primary may be left to look after them.
func (sb *Monitor) ScoresDue() bool {
	looks := sb.state.Get().NotStreamingCount
	return sb.req.Recurring() && looks > 0 && looks%sb.req.MonitorsPerSettled() == 0
}

// followRecord is for a standby's monitor. It stores the record when that may have changed, and has the primary vouch for it.
func (sb *Monitor) followRecord(ctx context.Context, status pg.Status) {
	if !sb.req.Recurring() {
		return
	}
	_, halted := sb.receiver.Current()
	streams, changed := status.Streams() && !halted, sb.records.CIBChanged() || status.Streams() && sb.records.LastSeen().Recorded.IsZero()
	if !changed && (!streams || sb.records.IsConfirmed(status.Receiver.Timeline)) {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, timing.StandbyQueryTimeout)
	defer cancel()
	record, err := sb.records.Read(ctx)
	switch {
	case err != nil:
	case !streams: // the primary waits for its confirmation all the same
		if record.Synchronous() {
			_, err = sb.records.PublishStored(ctx)
		}
	case !sb.receiver.HaltOnLeftTimeline(ctx, record, status) && !sb.records.IsConfirmed(status.Receiver.Timeline):
		err = sb.records.ConfirmWithPrimary(ctx, record, status.Receiver.Timeline)
	}
	if err != nil {
		sb.records.ExpireCIB()
		sb.log.Infof("the cluster's record cannot be looked at: %v", err)
	}
}

// Pacemaker promotes nobody without a promotion score of 0 or more, and only a primary
// hands out scores. When no node has one, because all of the cluster was down, or
// because an election awaits somebody's vote, the standbys find out by themselves who
// is to be promoted: whoever is started, and every standby's monitor.

// patience is how long the monitors of a standby without a primary still wait for the node
// of the last promotion and for the votes of all nodes that are up. After that the election
// is between those that have voted.
var patience = timing.Debounce{Monitors: 3, Span: 30 * time.Second}

// isPatient says whether this monitor still waits as patience has it.
func (sb *Monitor) isPatient() bool {
	return sb.state.Get().NoPrimaryCount+1 < sb.req.MonitorsFor(patience)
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
	sb.state.Update(func(m *State) {
		if m.NoPrimaryCount++; waiting.Text == "" {
			m.NoPrimaryCount = 0
		}
	})
	if sb.state.Get().NoPrimaryCount >= sb.req.MonitorsFor(timing.Settled) {
		sb.status.Show(ctx, waiting)
	}
}

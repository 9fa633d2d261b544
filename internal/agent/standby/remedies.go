package standby

import (
	"context"

	"pgsqlms/internal/agent/diverge"
	"pgsqlms/internal/agent/nodestatus"
	"pgsqlms/internal/agent/reason"
	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/ocf"
	"pgsqlms/internal/pg"
)

// DiagnoseStandby finds out why a standby does not stream, by asking the primary what PostgreSQL's
// WAL receiver asks it.
func (sb *Monitor) DiagnoseStandby(ctx context.Context) error {
	wait, cancel := context.WithTimeout(ctx, sb.askWait())
	defer cancel()
	up, err := sb.db.AskPrimary(wait)
	willing := err == nil && up.LetsStream()
	sb.countAnswers(err == nil, willing)
	st := sb.state.Get()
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
		if err := sb.recoverRemovedWAL(ctx, st); err != nil {
			return err
		}
	}
	if willing {
		if err := sb.helpToStream(ctx, up, st); err != nil {
			return err
		}
	}
	if st.NotStreamingCount >= sb.req.MonitorsFor(timing.Settled) {
		if err := sb.divergence.RefuseStillNotStreaming(ctx, answer); err != nil {
			return err
		}
	}
	if why := sb.whyNotStreaming(up, err, st.NotStreamingCount); why.Text != "" {
		sb.status.Show(ctx, why)
	}
	return nil
}

// recoverRemovedWAL tries the archive for WAL that the primary has removed, and starts a repair once that has lasted.
func (sb *Monitor) recoverRemovedWAL(ctx context.Context, st State) error {
	if err := sb.useArchive(ctx); err != nil {
		return err
	}
	if st.NotStreamingCount >= sb.req.MonitorsFor(timing.Settled) {
		sb.divergence.RepairLost(ctx)
	}
	return nil
}

// helpToStream is for a standby that the primary would let stream, and that does not.
func (sb *Monitor) helpToStream(ctx context.Context, up pg.Upstream, st State) error {
	if err := sb.bypassArchive(ctx); err != nil {
		return err
	}
	if st.SameReplayCount >= sb.req.MonitorsFor(timing.Settled) && sb.restartHelps(ctx, up) {
		if up.AtPartialRecord {
			return reason.PartialRecord.With(up.Timeline, sb.conf.DataDir)
		}
		return reason.StaleTargetTimeline.With(up.StaleTargetTimeline, up.Timeline, sb.conf.DataDir)
	}
	if sb.mayReconnect(st.PrimaryAcceptsCount) && sb.db.RestoreHangs(0) == "" { // its end would have the archive asked from the beginning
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
	sb.state.Update(func(st *State) { st.Restarted = up.Timeline })
	return true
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

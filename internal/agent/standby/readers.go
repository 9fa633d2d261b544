package standby

import (
	"context"

	"pgsqlms/internal/agent/timing"
)

// ClearReplay ends this standby's readers if they hold up its replay, and commits wait for that. Other readers keep the
// time that max_standby_streaming_delay gives them.
//
// A standby that does not stream connects to the primary only when it has replayed all its WAL. One that streams
// acknowledges commits whatever its replay does, except for those with synchronous_commit = remote_apply.
func (sb *Monitor) ClearReplay(ctx context.Context, streams bool) {
	if _, halted := sb.Receiver.Current(); halted { // the hold may have stopped the startup process
		return
	}
	ctx, cancel := timing.Part(ctx, timing.MonitorShare)
	defer cancel()
	sb.Server.ClearReplayIf(ctx, func() bool {
		if !streams {
			return sb.writesWaitForThisNode(ctx)
		}
		return sb.commitsAwaitReplay(ctx)
	})
}

// commitsAwaitReplay asks the primary whether a commit waits for the replay of this standby, which streams.
func (sb *Monitor) commitsAwaitReplay(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(ctx, 2*timing.StandbyQueryTimeout)
	defer cancel()
	waits, err := sb.DB.CommitsAwaitReplay(ctx, sb.Req.Node())
	if err != nil {
		sb.Log.Debugf("it is not known whether commits wait for this standby's replay: %v", err)
	}
	return waits
}

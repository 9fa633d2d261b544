package server

import "context"

// A standby's replay waits for readers that conflict with it: for max_standby_streaming_delay, which may be forever.
// There is one rule: while clients wait for a standby's replay, no reader on that standby is worth the wait. They wait
// for the candidate of a promotion, and for a standby that their commits need.

// ClearReplay ends the readers of a standby that clients wait for, if they hold up its replay.
func (v *View) ClearReplay(ctx context.Context) { v.ClearReplayIf(ctx, func() bool { return true }) }

// ClearReplayIf is ClearReplay for any standby. It calls clientsWait only if readers hold up the replay.
func (v *View) ClearReplayIf(ctx context.Context, clientsWait func() bool) {
	ended, err := v.DB.ClearReplay(ctx, clientsWait)
	if ended > 0 {
		v.Log.Warnf("clients wait for the replay of %s, and readers hold it up: their sessions are ended, %d in all",
			v.Conf.DataDir, ended)
	}
	if err != nil && ctx.Err() == nil {
		v.Log.Warnf("the readers that hold up the replay of %s cannot be ended: %v", v.Conf.DataDir, err)
	}
}

package standby

import (
	"context"

	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/pg"
)

// followRecord stores the record if it may have changed, and has the primary confirm that it is current.
func (sb *Monitor) followRecord(ctx context.Context, status pg.Status) {
	if !sb.req.Recurring() {
		return
	}
	_, halted := sb.receiver.Current()
	streams := status.Streams() && !halted
	changed := sb.records.CIBChanged() || status.Streams() && sb.records.LastSeen().Recorded.IsZero()
	if !changed && (!streams || sb.records.IsConfirmed(status.Receiver.Timeline)) {
		return
	}
	ctx, cancel := timing.Patiently(ctx, timing.MonitorShare)
	defer cancel()
	record, err := sb.records.Read(ctx)
	switch {
	case err != nil:
	case !streams: // the primary still waits for its confirmation
		if record.Synchronous() {
			_, err = sb.records.PublishStored(ctx)
		}
	case !sb.receiver.HaltOnLeftTimeline(ctx, record, status) && !sb.records.IsConfirmed(status.Receiver.Timeline):
		err = sb.records.ConfirmWithPrimary(ctx, record, status.Receiver.Timeline)
	}
	if err != nil {
		sb.records.ExpireCIB()
		sb.log.Infof("the promotion record cannot be read: %v", err)
	}
}

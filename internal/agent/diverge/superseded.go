package diverge

import (
	"context"
	"errors"

	"pgsqlms/internal/agent/action"
	"pgsqlms/internal/agent/reason"
	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/election"
	"pgsqlms/internal/ocf"
	"pgsqlms/internal/pg"
)

// OldPrimaryAnswers is the reason for which a standby may not connect: primary_conninfo leads to a primary on a timeline that the
// cluster has left. silent says that no server was reached, so that this may be so a moment later.
func (dv *Judge) OldPrimaryAnswers(ctx context.Context, record *election.Record, promoted ...string) (silent bool, refusal error) {
	ctx, cancel := context.WithTimeout(ctx, timing.StandbyQueryTimeout)
	defer cancel()
	s, err := dv.db.FirstServer(ctx)
	if err == nil && s.Primary && record.HasLeft(s.Timeline, promoted...) {
		return false, reason.OldPrimaryAnswers.With(s.Address, s.Timeline)
	}
	return pg.IsTransient(err) && !errors.Is(err, pg.ErrConninfo), nil
}

// RefuseOldPrimary is for a start. A standby that has something of the cluster's timeline is safe: PostgreSQL does not stream
// from a primary that is behind.
func (dv *Judge) RefuseOldPrimary(ctx context.Context, control pg.ControlData) error {
	if dv.req.Node() == "" {
		return nil
	}
	record, err := dv.records.ReadBriefly(ctx)
	if err != nil {
		record = dv.records.Stored().Record
	}
	promoted := action.Without(dv.req.Notify.Promoted, dv.req.Node())
	if !record.HasLeft(control.LatestTimeline(), promoted...) {
		return nil
	}
	_, reason := dv.OldPrimaryAnswers(ctx, record, promoted...)
	if reason != nil {
		dv.status.ShowText(ctx, ocf.Explain(reason))
	}
	return reason
}

// MayMeetOldPrimary is for a halted WAL receiver: the cluster has left its timeline, and the old primary answers, or may.
func (dv *Judge) MayMeetOldPrimary(ctx context.Context) (answers, may bool) {
	record, err := dv.records.ReadBriefly(ctx)
	if err != nil || record == nil {
		return false, false
	}
	control, err := dv.db.Control(ctx)
	if err != nil || !record.HasLeft(control.LatestTimeline()) {
		return false, false
	}
	silent, reason := dv.OldPrimaryAnswers(ctx, record)
	return reason != nil, silent || reason != nil
}

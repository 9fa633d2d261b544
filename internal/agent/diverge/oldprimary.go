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
	"pgsqlms/internal/wal"
)

// firstServer asks the server that a WAL receiver would connect to for its role and timeline.
func (j *Judge) firstServer(ctx context.Context) (pg.Server, error) {
	ctx, cancel := context.WithTimeout(ctx, timing.StandbyQueryTimeout)
	defer cancel()
	return j.db.FirstServer(ctx)
}

// OldPrimaryAnswers returns a refusal if primary_conninfo leads to a primary on a timeline that the cluster has left.
func (j *Judge) OldPrimaryAnswers(ctx context.Context, record *election.Record, promoted ...string) error {
	s, err := j.firstServer(ctx)
	if err == nil && s.Primary && record.HasLeft(s.Timeline, promoted...) {
		return reason.OldPrimaryAnswers.With(s.Address, s.Timeline)
	}
	return nil
}

// RefuseOldPrimary returns an error if a standby that is about to start would connect to a replaced primary. A standby that has WAL
// of the cluster's timeline is safe, because PostgreSQL does not stream from a primary that is behind. But a crashed primary
// replays from its last checkpoint: if that is on an earlier timeline, damaged WAL may end the replay there.
func (j *Judge) RefuseOldPrimary(ctx context.Context, control pg.ControlData) error {
	if j.req.Node() == "" {
		return nil
	}
	record, err := j.records.ReadBriefly(ctx)
	if err != nil {
		record = j.records.Stored().Record
	}
	promoted := append(record.Successors(), action.Without(j.req.Notify.Promoted, j.req.Node())...) // a successor may be down by now
	wait := timing.StandbyQueryTimeout
	switch {
	case record.HasLeft(control.LatestTimeline(), promoted...):
	case control.State == pg.StateInProduction && record.HasLeft(control.Timeline, promoted...):
		wait = timing.SilentPrimaryTimeout // usually nothing answers, and clients wait
	default:
		return nil
	}
	asking, cancel := context.WithTimeout(ctx, wait)
	defer cancel()
	reason := j.OldPrimaryAnswers(asking, record, promoted...)
	if reason != nil {
		j.status.ShowText(ctx, ocf.Explain(reason))
	}
	return reason
}

// MayMeetOldPrimary reports whether the old primary answers, and whether it may answer, if the cluster may have left this standby's
// timeline. A halted WAL receiver must not be resumed then. If the record cannot be read, it goes by what this node has stored; without
// that, only a later timeline is safe.
func (j *Judge) MayMeetOldPrimary(ctx context.Context) (answers, may bool) {
	record, err := j.records.ReadBriefly(ctx)
	control, _ := j.db.Control(ctx) // without it, any timeline may be this node's
	own, mayHaveLeft := control.LatestTimeline(), election.Stored{Record: record}.MayHaveLeft
	if err != nil {
		stored := j.records.StoredIfComplete()
		mayHaveLeft = func(t wal.Timeline) bool { return stored.MayHaveLeft(t) || stored.Record == nil && t <= own }
	}
	if !mayHaveLeft(own) {
		return false, false
	}
	s, err := j.firstServer(ctx)
	answers = err == nil && s.Primary && mayHaveLeft(s.Timeline)
	return answers, answers || isSilent(err)
}

// isSilent reports whether an error of firstServer means that no server was reached, so that one may answer a moment later.
func isSilent(err error) bool { return pg.IsTransient(err) && !errors.Is(err, pg.ErrConninfo) }

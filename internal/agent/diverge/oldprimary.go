package diverge

import (
	"context"
	"errors"
	"slices"

	"pgsqlms/internal/agent/action"
	"pgsqlms/internal/agent/reason"
	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/election"
	"pgsqlms/internal/ocf"
	"pgsqlms/internal/pg"
	"pgsqlms/internal/pg/datadir"
	"pgsqlms/internal/pg/query"
	"pgsqlms/internal/pg/remote"
	"pgsqlms/internal/wal"
)

// firstServer asks the server that a WAL receiver would connect to for its role and timeline.
func (j *Judge) firstServer(ctx context.Context) (remote.Server, error) {
	ctx, cancel := context.WithTimeout(ctx, timing.StandbyQueryTimeout)
	defer cancel()
	return j.DB.FirstServer(ctx)
}

// OldPrimaryAnswers returns a refusal if primary_conninfo leads to a primary on a timeline that the cluster has left.
func (j *Judge) OldPrimaryAnswers(ctx context.Context, record *election.Record, promoted ...string) error {
	if s, err := j.firstServer(ctx); err == nil && s.Primary && record.HasLeft(s.Timeline, promoted...) {
		return reason.OldPrimaryAnswers.With(s.Address, s.Timeline)
	}
	return nil
}

// recordOrStored returns the record or, if that cannot be read, what this node has stored, with its votes. It is not complete if
// nothing is stored, or the last write has failed.
func (j *Judge) recordOrStored(ctx context.Context) (known election.Stored, complete bool) {
	if record, err := j.Records.ReconcileBriefly(ctx); err == nil {
		return election.Stored{Record: record}, true
	}
	return j.Records.Stored(), j.Records.StoredIfComplete().Record != nil
}

// RefuseOldPrimary returns an error if a standby that is about to start would connect to a replaced primary. A standby whose replay
// reaches the cluster's timeline is safe, because PostgreSQL does not stream from a primary that is behind.
func (j *Judge) RefuseOldPrimary(ctx context.Context, control datadir.ControlData) error {
	if j.Req.Node() == "" {
		return nil
	}
	known, _ := j.recordOrStored(ctx)
	record, promoted := known.Record, action.Without(j.Req.Notify.Promoted, j.Req.Node())
	// A refused start lasts until a cleanup, so a stored vote counts only if its candidate has been promoted.
	votes := known.StoredSummary(false)
	elected := record != nil && slices.ContainsFunc(action.Without(promoted, record.Node), votes.HasVotedFor)
	promoted = append(promoted, record.Successors()...) // a successor may be down by now
	left := func(t wal.Timeline) bool {
		return record.HasLeft(t, promoted...) || elected && t <= record.History.Timeline
	}
	if !j.mayAskFor(ctx, control, left) {
		return nil
	}
	s, err := j.firstServer(ctx)
	if err != nil || !s.Primary {
		return nil //nolint:nilerr // a server that does not answer gets no acknowledgement
	}
	if !left(s.Timeline) {
		return j.refuseBesideUnlistedPrimary(ctx, record)
	}
	return j.refuseBeside(ctx, s.Address, s.Timeline)
}

// refuseBeside refuses a start beside a primary that is not the cluster's, and shows that.
func (j *Judge) refuseBeside(ctx context.Context, address string, t wal.Timeline) error {
	refusal := reason.OldPrimaryAnswers.With(address, t)
	j.Status.ShowText(ctx, ocf.Explain(refusal))
	return refusal
}

// servesOtherTimelineOfSameNumber reports whether the server has begun the number of this node's timeline elsewhere, as after a wrong
// report of fencing. PostgreSQL compares only the numbers: the standby would confirm that server's commits, and overwrite its own WAL.
func (f Facts) servesOtherTimelineOfSameNumber() bool {
	if f.Answer == nil || f.Local == nil || !f.Local.Known {
		return false
	}
	up := f.Answer.Upstream
	return up.Divergence != nil && up.History.Timeline == f.Local.History.Timeline && !up.History.Same(f.Local.History)
}

// refuseBesideUnlistedPrimary is RefuseBeforeStart for the record's last primary, which answers although Pacemaker lists none, as
// after a wrong report of its fencing.
func (j *Judge) refuseBesideUnlistedPrimary(ctx context.Context, record *election.Record) error {
	if j.hasPrimary(Facts{Promoted: j.Peers.CurrentPrimaries(ctx)}) {
		return nil // it has been compared
	}
	return j.refuse(ctx, j.decide(ctx, BeforeStart, &Facts{Promoted: []string{record.LastToldToPromote()}}))
}

// MayMeetOldPrimary reports whether the old primary answers, and whether it may answer, if the cluster may have left this standby's
// timeline. A halted WAL receiver must not be resumed then. Without the record or a complete copy of it, only a later timeline is safe.
func (j *Judge) MayMeetOldPrimary(ctx context.Context) (answers, may bool) {
	known, complete := j.recordOrStored(ctx)
	if complete && known.Record == nil {
		return false, false
	}
	control, _ := j.DB.Control(ctx) // without it, any timeline may be this node's
	own := control.LatestTimeline()
	left := func(t wal.Timeline) bool { return known.MayHaveLeft(t) || !complete && t <= own }
	if !j.mayAskFor(ctx, control, left) {
		return false, false
	}
	s, err := j.firstServer(ctx)
	answers = err == nil && s.Primary && left(s.Timeline)
	return answers, answers || isSilent(err)
}

// mayAskFor reports whether the WAL receiver may ask for a timeline for which left is true. A replay begins at the last checkpoint, and
// damaged WAL can end it before the timeline of the minimum recovery point. WAL that is not read in time counts as damaged.
func (j *Judge) mayAskFor(ctx context.Context, control datadir.ControlData, left func(wal.Timeline) bool) bool {
	if latest := left(control.LatestTimeline()); latest || !left(control.Timeline) {
		return latest
	}
	ctx, cancel := context.WithTimeout(ctx, timing.StandbyQueryTimeout)
	defer cancel()
	end, _ := j.DB.ReplayEnd(ctx, control, wal.Position{Timeline: control.Timeline, LSN: control.Redo})
	return left(end.Timeline)
}

// isSilent reports whether an error of firstServer means that no server was reached, so that one may answer a moment later.
func isSilent(err error) bool { return query.IsTransient(err) && !errors.Is(err, pg.ErrConninfo) }

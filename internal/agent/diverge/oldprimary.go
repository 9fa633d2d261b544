package diverge

import (
	"context"
	"errors"
	"slices"

	"pgsqlms/internal/agent/action"
	"pgsqlms/internal/agent/reason"
	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/election"
	"pgsqlms/internal/pg"
	"pgsqlms/internal/pg/datadir"
	"pgsqlms/internal/pg/query"
	"pgsqlms/internal/pg/remote"
	"pgsqlms/internal/pg/wal"
)

// This file is a defense against wrong fencing (invariant 5; docs/dev/wrong-fencing.md). PostgreSQL streams from any
// primary in primary_conninfo that is not behind the standby. So the agent neither starts a standby nor resumes its WAL
// receiver while it would reach the old primary.

// firstServer asks the server that a WAL receiver would connect to for its role and timeline.
func (d *Detector) firstServer(ctx context.Context) (remote.Server, error) {
	ctx, cancel := context.WithTimeout(ctx, timing.StandbyQueryTimeout)
	defer cancel()
	return d.DB.FirstServer(ctx)
}

// OldPrimaryAnswers returns a refusal if primary_conninfo leads to a primary on a timeline that the cluster has left.
func (d *Detector) OldPrimaryAnswers(ctx context.Context, record *election.Record, promoted ...string) error {
	if s, err := d.firstServer(ctx); err == nil && s.Primary && record.HasLeft(s.Timeline, promoted...) {
		return reason.OldPrimaryAnswers.With(s.Address, s.Timeline)
	}
	return nil
}

// recordOrStored returns the record or, if the record cannot be read, what this node has stored, with its votes. The
// result is not complete if nothing is stored, or the last write has failed.
//
// A CIB that does not answer must not pass for a cluster without a record. Example: n3 has voted for n2, and its hold
// runs out while the CIB hangs. Only the stored vote shows that n1, which still answers, may have been replaced.
func (d *Detector) recordOrStored(ctx context.Context) (known election.Stored, complete bool) {
	if record, err := d.Records.ReconcileBriefly(ctx); err == nil {
		return election.Stored{Record: record}, true
	}
	return d.Records.Stored(), d.Records.StoredIfComplete().Record != nil
}

// RefuseOldPrimary returns an error if a standby that is about to start would connect to a replaced primary (wrong
// fencing, invariant 5). A standby whose replay reaches the cluster's timeline is safe, because PostgreSQL does not
// stream from a primary that is behind.
func (d *Detector) RefuseOldPrimary(ctx context.Context, control datadir.ControlData) error {
	if d.Req.Node() == "" {
		return nil
	}
	known, _ := d.recordOrStored(ctx)
	record, promoted := known.Record, action.Without(d.Req.Notify.Promoted, d.Req.Node())

	// If the CIB does not answer, the stored record may still name n1. The stored vote of n3 for n2 then shows the
	// successor. A refused start lasts until a cleanup, so the vote counts only if Pacemaker has promoted n2.
	votes := known.StoredSummary(false)
	elected := record != nil && slices.ContainsFunc(action.Without(promoted, record.Node), votes.HasVotedFor)

	// A successor counts even if it is down by now. n2 may have acknowledged commits before it was lost, and n3 must
	// not confirm other commits of n1 at the same LSNs.
	promoted = append(promoted, record.Successors()...)
	left := func(t wal.Timeline) bool {
		leftByVote := elected && t <= record.History.Timeline
		return record.HasLeft(t, promoted...) || leftByVote
	}
	if !d.mayAskFor(ctx, control, left) {
		return nil
	}
	server, err := d.firstServer(ctx)
	if err != nil || !server.Primary {
		return nil // a server that does not answer gets no confirmation
	}
	if !left(server.Timeline) {
		return d.refuseBesideUnlistedPrimary(ctx, record)
	}
	return d.refuseBeside(ctx, server.Address, server.Timeline)
}

// refuseBeside refuses a start beside a primary that is not the cluster's, and shows the refusal in the node's status.
func (d *Detector) refuseBeside(ctx context.Context, address string, t wal.Timeline) error {
	refusal := reason.OldPrimaryAnswers.With(address, t)
	d.Status.ShowText(ctx, d.Req.Explain(refusal))
	return refusal
}

// servesOtherTimelineOfSameNumber reports whether the server has begun the number of this node's timeline at another
// LSN, as after a wrong report of fencing.
//
// Example: n1 has begun timeline 6 at LSN 200, and n2 has begun its own timeline 6 at LSN 220. n1 is started as a
// standby of n2. PostgreSQL compares only the numbers, so n1 would confirm the commits of n2, and overwrite its own
// WAL.
func (f Facts) servesOtherTimelineOfSameNumber() bool {
	if f.Answer == nil || f.Local == nil || !f.Local.Known {
		return false
	}
	upstream := f.Answer.Upstream
	sameNumber := upstream.History.Timeline == f.Local.History.Timeline
	return upstream.Divergence != nil && sameNumber && !upstream.History.Same(f.Local.History)
}

// refuseBesideUnlistedPrimary is RefuseBeforeStart for the record's last primary, which answers although Pacemaker
// lists no primary. After its wrong fencing, a node with WAL past the switch point would report that LSN to it, and so
// confirm commits that no standby has (invariant 2).
func (d *Detector) refuseBesideUnlistedPrimary(ctx context.Context, record *election.Record) error {
	if d.hasPrimary(Facts{Promoted: d.Peers.CurrentPrimaries(ctx)}) {
		return nil // RefuseBeforeStart has compared the WAL
	}
	return d.refuse(ctx, d.decide(ctx, BeforeStart, &Facts{Promoted: []string{record.LastToldToPromote()}}))
}

// MayMeetOldPrimary reports whether the old primary answers, and whether it may answer, if the cluster may have left
// this standby's timeline. A halted WAL receiver must not be resumed then, even if its hold runs out before the new
// primary answers (wrong fencing, invariant 5).
func (d *Detector) MayMeetOldPrimary(ctx context.Context) (answers, may bool) {
	known, complete := d.recordOrStored(ctx)
	if complete && known.Record == nil {
		return false, false
	}
	control, _ := d.DB.Control(ctx) // without it, any timeline may be this node's
	own := control.LatestTimeline()
	left := func(t wal.Timeline) bool {
		// Without the record or a complete copy of it, only a later timeline than this node's is safe.
		cannotTell := !complete && t <= own
		return known.MayHaveLeft(t) || cannotTell
	}
	if !d.mayAskFor(ctx, control, left) {
		return false, false
	}
	server, err := d.firstServer(ctx)
	answers = err == nil && server.Primary && left(server.Timeline)
	return answers, answers || isSilent(err)
}

// mayAskFor reports whether the WAL receiver may ask for a timeline for which left is true.
//
// A replay begins at the last checkpoint, and damaged WAL can end it before the timeline of the minimum recovery point.
// Example: n3 has followed n2 to timeline 6, and its last checkpoint is on timeline 5. After a restart its replay ends
// at a damaged page of timeline 5, and n3 would stream the rest from the old primary n1. WAL that is not read in time
// counts as damaged.
func (d *Detector) mayAskFor(ctx context.Context, control datadir.ControlData, left func(wal.Timeline) bool) bool {
	if latest := left(control.LatestTimeline()); latest || !left(control.Timeline) {
		return latest
	}
	ctx, cancel := context.WithTimeout(ctx, timing.StandbyQueryTimeout)
	defer cancel()
	end, _ := d.DB.ReplayEnd(ctx, control, wal.Position{Timeline: control.Timeline, LSN: control.Redo})
	return left(end.Timeline)
}

// isSilent reports whether an error of firstServer means that no server was reached, so that one may answer a moment
// later.
func isSilent(err error) bool { return query.IsTransient(err) && !errors.Is(err, pg.ErrConninfo) }

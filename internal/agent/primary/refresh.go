package primary

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"pgsqlms/internal/agent/action"
	"pgsqlms/internal/agent/parallel"
	"pgsqlms/internal/agent/score"
	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/pg/query"
	"pgsqlms/internal/pg/wal"
)

// deferInterval is the longest monitor interval at which a monitor may leave its work to the next one.
const deferInterval = 2 * time.Second

// DefersWork reports whether this monitor leaves all work that starts processes to the next one, because the promotion
// has just ended and that monitor comes soon. Until then, it is enough that the CIB has the record of its beginning,
// and this node's score. A managed list cannot wait, because clients may be waiting for a listed standby that is gone.
//
// The first monitor runs beside the start of the virtual IP, and on a slow CPU each process delays that start. The
// votes are removed one monitor after the deferred work.
func (pm *Monitor) DefersWork() bool {
	return pm.Req.RolePromoted() && pm.Req.Interval <= deferInterval && !pm.Records.KeepsList() &&
		system.Within(pm.Host, pm.Server.PromotedAt(), timing.NewPrimaryWarmup)
}

// UpdateScoresRecordAndList updates the promotion scores of all nodes, the record and, with the parameter sync,
// synchronous_standby_names. An error is only logged: the primary is still healthy.
func (pm *Monitor) UpdateScoresRecordAndList(ctx context.Context, status query.Status) {
	wait, cancel := pm.upkeepContext(ctx)
	defer cancel()
	err := pm.update(wait, status)
	pm.Scores.NoteUpkeep(errors.Is(err, context.DeadlineExceeded) || wait.Err() != nil) // some steps only log a timeout
	if err != nil {
		pm.Log.Warnf("the promotion scores could not be brought up to date: %v", err)
	}
}

// upkeepContext gives two cases more than the usual time. A change of the list runs seven programs in sequence, and
// commits wait for it. After a probe, no monitor follows as long as maintenance mode lasts.
func (pm *Monitor) upkeepContext(ctx context.Context) (context.Context, context.CancelFunc) {
	if pm.Records.KeepsList() || pm.Req.Probe() {
		return timing.ForSlowStep(ctx, timing.AnswerShare)
	}
	return timing.ForUpkeep(ctx, pm.Scores.Last().UpkeepLate)
}

// update writes the scores and the record concurrently, if this is the cluster's primary.
func (pm *Monitor) update(ctx context.Context, status query.Status) error {
	self, err := pm.Req.NodeName(ctx)
	if err != nil {
		return err
	}
	history, err := pm.Server.History(status.Current.Timeline)
	if err != nil {
		return fmt.Errorf("the history of timeline %d: %w", status.Current.Timeline, err)
	}
	if !pm.isRecordedPrimary(ctx, self, history) {
		return nil
	}
	before := pm.Scores.Last()
	var recordErr error
	keepRecord := func() { recordErr = pm.List.KeepRecord(ctx, self, status, history) }
	err = parallel.Both(
		func() {
			if len(before.Nodes) > 0 {
				keepRecord()
			}
		},
		func() error {
			leftovers, err := pm.Scores.Update(ctx, self, status, history)
			if leftovers {
				pm.Ballots.ScheduleCleanup()
			}
			return err
		})
	if len(before.Nodes) == 0 { // the record needs the nodes if synchronous_standby_names is *
		keepRecord()
	}
	// Not in the first monitor after a promotion, which runs while the dependent resources start.
	if err == nil && recordErr == nil && !before.Verified.IsZero() {
		pm.Ballots.CleanUp(ctx)
	}
	return errors.Join(err, recordErr)
}

// isRecordedPrimary reports whether the primary that a monitor has found is the cluster's. In the recurring monitor of
// a promoted instance, Pacemaker says so. Other monitors find a primary after a restart of Pacemaker, but also one that
// was started or promoted by hand. Then the record must name it, or no other node may have a claim: neither a score,
// nor its name in the record, for that node may still be the primary and be probed next. In doubt the answer is no,
// because its scores would demote the real primary.
func (pm *Monitor) isRecordedPrimary(ctx context.Context, self string, h wal.History) bool {
	if pm.Req.RolePromoted() {
		return true
	}
	record, readErr := pm.Records.Reconcile(ctx)
	if readErr == nil && (record == nil || record.IsPrimary(self, h)) {
		return true
	}
	members, err := pm.CRM.Members(ctx)
	others := action.Without(members, self)
	var scores map[string]int
	if err == nil {
		scores, err = pm.Scores.Read(ctx, others)
	}
	if err == nil && !score.AnyPromotable(scores) &&
		(record == nil || len(record.Next) == 0 && !record.Replaces(self, h) && !slices.Contains(others, record.Node)) {
		return true
	}
	if err := cmp.Or(readErr, err); err != nil {
		pm.Log.Warnf(
			"the instance in %s is a primary on timeline %d, and whether the cluster has promoted it is not known: "+
				"it gets no promotion score from this monitor: %v",
			pm.Conf.DataDir, h.Timeline, err)
		return false
	}
	pm.Log.Warnf("the instance in %s is a primary on timeline %d, but the cluster did not promote it "+
		"(its last promotion was of %s, to timeline %d): it gets no promotion score",
		pm.Conf.DataDir, h.Timeline, record.Node, record.History.Timeline)
	return false
}

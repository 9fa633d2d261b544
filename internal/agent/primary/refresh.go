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
	"pgsqlms/internal/pg"
	"pgsqlms/internal/wal"
)

const (

	// soon is how long another monitor may take to come, to have left to it what this one would do.
	soon = 2 * time.Second
)

// DefersWork says whether a primary has just begun, and a monitor follows soon that does what costs programs. Until then
// what the promotion has written counts: the record of its beginning, and a score for this node. A list of standbys that the
// agent keeps cannot wait: clients may wait for a standby in it that is gone.
func (pm *Monitor) DefersWork() bool {
	return pm.req.RolePromoted() && pm.req.Interval <= soon && !pm.records.KeepsList() &&
		system.Within(pm.host, pm.server.PromotedAt(), timing.NewPrimaryWarmup)
}

// RefreshScores gives every node the promotion score it should have. Whatever goes
// wrong with it is a warning: the primary is healthy all the same.
func (pm *Monitor) RefreshScores(ctx context.Context, status pg.Status) {
	wait := timing.MonitorQueryTimeout
	// After a probe no monitor comes as long as maintenance mode lasts. A change of the list takes seven programs in a row, and
	// commits wait for it.
	if pm.req.Probe() || pm.records.KeepsList() {
		wait = max(timing.MonitorQueryTimeout, min(timing.ProbeQueryTimeout, time.Until(pm.req.Deadline)/2))
	}
	ctx, cancel := context.WithTimeout(ctx, wait)
	defer cancel()
	if err := pm.updateScores(ctx, status); err != nil {
		pm.log.Warnf("the promotion scores could not be brought up to date: %v", err)
	}
}

func (pm *Monitor) updateScores(ctx context.Context, status pg.Status) error {
	self, err := pm.req.NodeName(ctx)
	if err != nil {
		return err
	}
	history, err := pm.server.History(status.Current.Timeline)
	if err != nil {
		return fmt.Errorf("the history of timeline %d: %w", status.Current.Timeline, err)
	}
	if !pm.isRecordedPrimary(ctx, self, history) {
		return nil
	}
	before := pm.scores.Last()
	var unkept error
	keep := func() { unkept = pm.list.KeepRecord(ctx, self, status, history) }
	err = parallel.Beside(
		func() {
			if len(before.Nodes) > 0 {
				keep()
			}
		},
		func() error {
			leftovers, err := pm.scores.Update(ctx, self, status, history)
			if leftovers {
				pm.ballots.ScheduleCleanup()
			}
			return err
		})
	if len(before.Nodes) == 0 { // which a setting of * goes by
		keep()
	}
	if err == nil && unkept == nil && !before.Verified.IsZero() { // the first monitor after a promotion runs beside the start of what depends on it
		pm.ballots.CleanUp(ctx)
	}
	return errors.Join(err, unkept)
}

// isRecordedPrimary says whether a primary that a monitor has found may be taken for the
// cluster's. The recurring monitor of a promoted instance has Pacemaker's word. Others
// find a primary after Pacemaker was restarted beside it, but also one that somebody
// started or promoted: there the record tells, or that nobody else has a claim, by a score
// or as the record's own node, which may be the primary still and be asked next. What
// cannot be told counts against it, since its scores would demote the true one.
func (pm *Monitor) isRecordedPrimary(ctx context.Context, self string, h wal.History) bool {
	if pm.req.RolePromoted() {
		return true
	}
	record, unread := pm.records.Read(ctx)
	if unread == nil && (record == nil || record.IsPrimary(self, h)) {
		return true
	}
	members, err := pm.crm.Members(ctx)
	others := action.Without(members, self)
	var scores map[string]int
	if err == nil {
		scores, err = pm.scores.Read(ctx, others)
	}
	if err == nil && !score.AnyPromotable(scores) && (record == nil || len(record.Next) == 0 && !record.Replaces(self, h) && !slices.Contains(others, record.Node)) {
		return true
	}
	if err := cmp.Or(unread, err); err != nil {
		pm.log.Warnf("the instance in %s is a primary on timeline %d, and whether the cluster has promoted it cannot be told: it gets no promotion score from this monitor: %v",
			pm.conf.DataDir, h.Timeline, err)
		return false
	}
	pm.log.Warnf("the instance in %s is a primary on timeline %d, but the cluster did not promote it (its last promotion was of %s, to timeline %d): it gets no promotion score",
		pm.conf.DataDir, h.Timeline, record.Node, record.History.Timeline)
	return false
}

package setup

import (
	"context"
	"fmt"

	"pgsqlms/internal/election"
	"pgsqlms/internal/pg/datadir"
	"pgsqlms/internal/pg/query"
	"pgsqlms/internal/pg/wal"
)

const HistoryCheck = "history"

// Lineage returns the history of this node's data, and how far its WAL is known to reach.
func (p *Planner) Lineage(ctx context.Context, c datadir.ControlData) (wal.History, wal.Position, error) {
	var report query.Report
	if p.WithConn(ctx, func(conn *query.Conn) (err error) { report, err = conn.Report(ctx); return err }) != nil {
		report.End, _ = p.DB.ReplayEnd(ctx, c, c.Replayed()) // after an error, how far it got
	} else if held, err := p.DB.WALPosition(ctx); err == nil { // pg_control may show the timeline of a recovery late
		report.End.Timeline = max(report.End.Timeline, held.Replayed.Timeline)
	}
	end := c.ReplayedOr(report.End)
	end.Timeline = max(end.Timeline, c.LatestTimeline())
	h, err := p.DB.KnownHistory(end.Timeline)
	return h, end, err
}

// RecordOfData returns the promotion record, if there is one that can be read and is about this node's database.
func (p *Planner) RecordOfData() (election.Record, bool) {
	record, err := p.PromotionRecord()
	return record, err == nil && !record.IsOfOtherSystem(p.Data.Control.SystemIdentifier)
}

// hasDiverged reports, and warns, if this node has WAL that the cluster has given up, as by a restore.
func (p *joinPlanner) hasDiverged(ctx context.Context) bool {
	record, found := p.RecordOfData()
	if !found {
		return false
	}
	h, end, err := p.Lineage(ctx, p.Data.Control)
	at, left := record.DivergedAt(h, end)
	if err != nil || !left { // the agent checks again before a start
		return false
	}
	p.Checks.Warn(HistoryCheck, "", fmt.Sprintf("this standby has diverged from the cluster at %s on timeline %d",
		at.LSN, at.Timeline), "one that can follow the primary", "")
	return true
}

package survey

import (
	"context"
	"slices"
	"strings"
	"time"

	"pgsqlms/internal/election"
	"pgsqlms/internal/pg"
	"pgsqlms/internal/pg/restored"
	"pgsqlms/internal/probe"
	"pgsqlms/internal/wal"
)

// outsiderWait limits the test of restore_command, which may log in to another machine twice.
const outsiderWait = 15 * time.Second

// Outsiders returns the synchronous standbys outside the cluster whose WAL a candidate can fetch (the parameter sync_outsiders).
func (s *Survey) Outsiders() []string {
	return election.OutsidersOf(Parameters(s.Resource).SyncOutsiders, s.CIB.NodeNames)
}

// OutsiderRow returns an outsider's row in the pg_stat_replication of Pacemaker's primary, and that primary's timeline.
func (s *Survey) OutsiderRow(name string) (row pg.Standby, t wal.Timeline, streams bool) {
	primary := s.ReportOf(s.PromotedNode())
	if primary == nil {
		return row, 0, false
	}
	n := slices.IndexFunc(primary.Standbys, func(r pg.StandbyReport) bool {
		return strings.EqualFold(r.ApplicationName, name) && r.State == "streaming"
	})
	if n < 0 {
		return row, 0, false
	}
	return primary.Standbys[n].Standby, primary.End.Timeline, true
}

// tryOutsiders has this node's restore_command fetch, for each outsider that streams, the segment that it has last confirmed.
func (s *Survey) tryOutsiders(ctx context.Context) map[string]probe.Result[restored.Segment] {
	confirming := slices.DeleteFunc(s.Outsiders(), func(name string) bool {
		row, _, _ := s.OutsiderRow(name)
		return row.Flush == nil || !s.Local.OK()
	})
	return ofEach(confirming, func(name string) probe.Result[restored.Segment] {
		row, timeline, _ := s.OutsiderRow(name)
		return probe.Of(ask(ctx, s.Instance, func(i *pg.Instance) (restored.Segment, error) {
			archive, err := restored.Open(ctx, i)
			if err != nil {
				return restored.Segment{}, err
			}
			segment, _, err := archive.Segment(ctx, wal.Position{Timeline: timeline, LSN: *row.Flush - 1})
			return segment, err
		}))
	})
}

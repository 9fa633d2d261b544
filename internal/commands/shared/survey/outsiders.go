package survey

import (
	"slices"
	"strings"

	"pgsqlms/internal/election"
	"pgsqlms/internal/pg/query"
	"pgsqlms/internal/pg/wal"
)

// Outsiders returns the synchronous standbys outside the cluster whose WAL a candidate can fetch (the parameter
// sync_outsiders).
func (s *Survey) Outsiders() []string {
	return election.OutsidersOf(Parameters(s.Resource).SyncOutsiders, s.CIB.NodeNames)
}

// OutsiderRow returns an outsider's row in the pg_stat_replication of Pacemaker's primary, and that primary's timeline.
func (s *Survey) OutsiderRow(name string) (row query.Standby, t wal.Timeline, streams bool) {
	primary := s.ReportOf(s.PromotedNode())
	if primary == nil {
		return row, 0, false
	}
	n := slices.IndexFunc(primary.Standbys, func(r query.StandbyReport) bool {
		return strings.EqualFold(r.ApplicationName, name) && r.State == "streaming"
	})
	if n < 0 {
		return row, 0, false
	}
	return primary.Standbys[n].Standby, primary.End.Timeline, true
}

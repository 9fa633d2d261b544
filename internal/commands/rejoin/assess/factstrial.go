package assess

import (
	"context"
	"maps"
	"slices"

	"pgsqlms/internal/commands/shared/survey"
	"pgsqlms/internal/pg"
	"pgsqlms/internal/pg/newdata"
	"pgsqlms/internal/pg/remote"
	"pgsqlms/internal/pg/wal"
	"pgsqlms/internal/sys/maybe"
)

// TrySource has the primary open its files, if the role has pg_rewind's rights. Otherwise they are not asked for.
func TrySource(ctx context.Context, s survey.Surveyor, f *Facts) maybe.Result[[]newdata.Obstacle] {
	if !f.MayTrySource() {
		return maybe.Failed[[]newdata.Obstacle](survey.ErrNotAsked)
	}
	return maybe.Of(survey.Ask(ctx, f.Instance, func(of *pg.Instance) ([]newdata.Obstacle, error) {
		return s.Trial.Run(ctx, of, f.From)
	}))
}

// MayTrySource reports whether the primary's files can be tried over SQL.
func (f *Facts) MayTrySource() bool { return f.SQLErr == nil && f.UpstreamSQL.Allowed }

// StandbysWith returns the other nodes whose standby provably holds the source's WAL up to lsn, in data that can be
// used. Each has answered itself, so it is consistent, and it streams the source's timeline. A node with a rejoin's
// constraint is about to lose its data, and does not count.
func StandbysWith(s *survey.Survey, source remote.Source, lsn wal.LSN) (nodes []string) {
	if s.FromDisk { // it lacks the latest constraints
		return nil
	}
	for _, node := range slices.Sorted(maps.Keys(s.Others)) {
		r := s.Others[node].Report
		streams, _ := r.Streams()
		follows := s.Others[node].OK() && r.InRecovery && streams && r.System == source.System &&
			r.Receiver.Timeline == source.End.Timeline
		if follows && node != s.Node && r.End.LSN >= lsn && !s.CIB.HasRejoin(s.Resource.Clone, node) {
			nodes = append(nodes, node)
		}
	}
	return nodes
}

package survey

import (
	"context"
	"time"

	"pgsqlms/internal/command"
	"pgsqlms/internal/pg"
	"pgsqlms/internal/pg/unlogged"
	"pgsqlms/internal/probe"
)

// unloggedWait limits the list of unlogged relations, for all databases together.
const unloggedWait = 3 * time.Second

// AskUnlogged lists the unlogged relations. It prefers this node's instance: a standby has the same catalogs, and the
// primary's pg_hba.conf may open only one database to other nodes.
func (s *Survey) AskUnlogged(ctx context.Context) probe.Result[unlogged.List] {
	ctx, cancel := command.WithTimeout(ctx, unloggedWait)
	defer cancel()
	primary := s.PromotedNode()
	other, asked := s.Others[primary]
	switch {
	case asked && other.OK() && !s.hasCurrentCatalogs():
		conninfo, err := s.PrimaryConninfo(ctx)
		if err != nil {
			return probe.Failed[unlogged.List](err)
		}
		return probe.Of(Ask(ctx, s.Instance, func(i *pg.Instance) (unlogged.List, error) {
			return unlogged.ListAt(ctx, i, conninfo.At(primary))
		}))
	case !s.Local.OK():
		return probe.Failed[unlogged.List](s.Local.Err)
	}
	return probe.Of(Ask(ctx, s.Instance, func(i *pg.Instance) (unlogged.List, error) {
		return unlogged.ListLocal(ctx, i)
	}))
}

// hasCurrentCatalogs reports whether this node's standby replays the primary's WAL as it comes.
func (s *Survey) hasCurrentCatalogs() bool {
	r := s.Local.Report
	streams, _ := r.Streams()
	return s.Local.OK() && streams && r.ApplyDelay == 0 && !r.ReplayPaused
}

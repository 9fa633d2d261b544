package survey

import (
	"cmp"
	"context"
	"errors"
	"time"

	"pgsqlms/internal/pg"
	"pgsqlms/internal/pg/query"
	"pgsqlms/internal/pg/unlogged"
	"pgsqlms/internal/sys/maybe"
	"pgsqlms/internal/sys/runner"
)

// unloggedWait limits the look at the files of unlogged relations, and then their list, for all databases together.
const unloggedWait = 3 * time.Second

var errNoLogin = errors.New("this node has no PostgreSQL, and so no login at the primary")

// AskUnlogged lists the unlogged relations, without the tables that the primary shows as empty. For their names it
// prefers this node's instance: a standby has the same catalogs, and the primary's pg_hba.conf may open only one
// database to other nodes.
func (s *Survey) AskUnlogged(ctx context.Context) maybe.Result[unlogged.List] {
	files := s.askUnloggedFiles(ctx)
	ctx, cancel := runner.WithTimeout(ctx, unloggedWait)
	defer cancel()
	primary := s.PromotedNode()
	other, asked := s.Others[primary]
	switch {
	case asked && other.OK() && !s.hasCurrentCatalogs():
		conninfo, err := s.PrimaryConninfo(ctx)
		if err != nil {
			return maybe.Failed[unlogged.List](err)
		}
		return maybe.Of(Ask(ctx, s.Instance, func(i *pg.Instance) (unlogged.List, error) {
			return unlogged.ListAt(ctx, i, conninfo.At(primary), files)
		}))
	case !s.Local.OK():
		return maybe.Failed[unlogged.List](cmp.Or(maybe.Failure(s.Local.Err), errNoLogin))
	}
	return maybe.Of(Ask(ctx, s.Instance, func(i *pg.Instance) (unlogged.List, error) {
		return unlogged.ListLocal(ctx, i, files)
	}))
}

// askUnloggedFiles asks the primary. It returns nil after an error, so that no table counts as empty.
func (s *Survey) askUnloggedFiles(ctx context.Context) unlogged.Files {
	ctx, cancel := runner.WithTimeout(ctx, unloggedWait)
	defer cancel()
	primary := s.PromotedNode()
	if s.ReportOf(primary) == nil {
		return nil
	}
	connect := func(i *pg.Instance) (*query.Conn, error) { return i.Connect(ctx) }
	if primary != s.Node {
		conninfo, err := s.PrimaryConninfo(ctx)
		if err != nil {
			return nil
		}
		connect = func(i *pg.Instance) (*query.Conn, error) { return i.ConnectRemote(ctx, conninfo.At(primary)) }
	}
	files, _ := Ask(ctx, s.Instance, func(i *pg.Instance) (unlogged.Files, error) {
		conn, err := connect(i)
		if err != nil {
			return nil, err
		}
		defer conn.Close()
		return unlogged.ReadFiles(ctx, conn)
	})
	return files
}

// hasCurrentCatalogs reports whether this node's standby replays the primary's WAL as it comes.
func (s *Survey) hasCurrentCatalogs() bool {
	r := s.Local.Report
	streams, _ := r.Streams()
	return s.Local.OK() && streams && r.ApplyDelay == 0 && !r.ReplayPaused
}

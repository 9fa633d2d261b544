package system

import (
	"context"

	"pgsqlms/internal/command"
	"pgsqlms/internal/pg"
	"pgsqlms/internal/pg/remote"
	"pgsqlms/internal/pg/route"
	"pgsqlms/internal/wal"
)

func (l localPostgres) Route(ctx context.Context) (pg.Route, error) {
	return command.Within(ctx, 0, func() (pg.Route, error) { return route.Read(l.Instance) })
}

func (l localPostgres) SetRoute(ctx context.Context, r pg.Route) error {
	_, err := command.Within(ctx, 0, func() (struct{}, error) { return struct{}{}, route.Set(ctx, l.Instance, r) })
	return err
}

func (l localPostgres) AskUpstream(ctx context.Context, r pg.Route, end wal.Position) (remote.Source, error) {
	return command.Within(ctx, 0, func() (remote.Source, error) { return route.Ask(ctx, l.Instance, r, end) })
}

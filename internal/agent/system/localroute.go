package system

import (
	"context"
	"slices"
	"time"

	"pgsqlms/internal/pg"
	"pgsqlms/internal/pg/blocks"
	"pgsqlms/internal/pg/follow"
	"pgsqlms/internal/pg/hostlist"
	"pgsqlms/internal/pg/remote"
	"pgsqlms/internal/pg/route"
	"pgsqlms/internal/pg/wal"
	"pgsqlms/internal/sys/names"
	"pgsqlms/internal/sys/runner"
)

func (l localPostgres) Route(ctx context.Context) (pg.Route, error) {
	return runner.Within(ctx, 0, func() (pg.Route, error) { return route.Read(l.Instance) })
}

func (l localPostgres) SetRoute(ctx context.Context, r pg.Route) error {
	_, err := runner.Within(ctx, 0, func() (struct{}, error) { return struct{}{}, route.Set(ctx, l.Instance, r) })
	return err
}

func (l localPostgres) AskUpstream(ctx context.Context, r pg.Route, end wal.Position) (remote.Source, error) {
	return runner.Within(ctx, 0, func() (remote.Source, error) { return route.Ask(ctx, l.Instance, r, end) })
}

func (l localPostgres) Hosts(ctx context.Context) (hostlist.List, error) {
	return runner.Within(ctx, 0, func() (hostlist.List, error) { return hostlist.Read(l.Instance) })
}

func (l localPostgres) SetHosts(ctx context.Context, hosts []string) error {
	_, err := runner.Within(ctx, 0, func() (struct{}, error) {
		return struct{}{}, hostlist.Set(ctx, l.Instance, hosts)
	})
	return err
}

func (l localPostgres) KeepBlocks(ctx context.Context, m blocks.Member) (blocks.Change, error) {
	return runner.Within(ctx, time.Second, func() (blocks.Change, error) { return blocks.Keep(ctx, l.Instance, m) })
}

func (l localPostgres) Follow(ctx context.Context, m follow.Member) (follow.Result, error) {
	return runner.Within(ctx, time.Second, func() (follow.Result, error) { return follow.Run(ctx, l.Instance, m) })
}

func (l localPostgres) TryChanges(ctx context.Context, m follow.Member) error {
	return soon(ctx, func() error { return follow.Try(ctx, l.Instance, m) })
}

func (l localPostgres) AlteredAt(ctx context.Context) time.Time {
	at, _ := runner.Within(ctx, 0, func() (time.Time, error) { return follow.AlteredAt(l.Config()), nil })
	return at
}

func (l localPostgres) HostNames(ctx context.Context, nodes []string) ([]string, error) {
	return runner.Within(ctx, 0, func() ([]string, error) {
		c, err := l.Conninfo(ctx)
		if err != nil || c.Empty() {
			return nil, err
		}
		return names.Among(slices.Concat(nodes, c.Names(), []string{l.Config().Host})...), nil
	})
}

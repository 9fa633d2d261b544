package system

import (
	"context"
	"path/filepath"
	"time"

	"pgsqlms/internal/pg"
	"pgsqlms/internal/pg/logical"
	"pgsqlms/internal/pg/newdata"
	"pgsqlms/internal/pg/query"
	"pgsqlms/internal/pg/readiness"
	"pgsqlms/internal/pg/remote"
	"pgsqlms/internal/pg/settings"
	"pgsqlms/internal/pg/volumes"
	"pgsqlms/internal/pg/wal"
	"pgsqlms/internal/pg/walcopy"
	"pgsqlms/internal/sys/runner"
)

// OpenLocal returns an instance on this machine.
func OpenLocal(c pg.Config) Postgres { return localPostgres{pg.New(c)} }

// localPostgres adapts the methods of pg.Instance that return concrete types to the interface Postgres.
type localPostgres struct{ *pg.Instance }

func (l localPostgres) WithSetting(name, value string) Postgres {
	return localPostgres{l.Instance.WithSetting(name, value)}
}

func (l localPostgres) ApplySettings(
	ctx context.Context, wanted settings.List, beforeStart bool,
) (settings.Change, error) {
	apply := settings.Apply
	if beforeStart {
		apply = settings.ApplyBeforeStart
	}
	return runner.Within(ctx, time.Second, func() (settings.Change, error) { return apply(ctx, l.Config(), wanted) })
}

func (l localPostgres) ApplyAccess(
	ctx context.Context, wanted settings.List, nodes settings.Nodes,
) (settings.Change, error) {
	return runner.Within(ctx, time.Second, func() (settings.Change, error) {
		return settings.ApplyAccess(ctx, l.Config(), wanted, nodes)
	})
}

func (l localPostgres) DemandTLS(
	ctx context.Context, d settings.TLSDemand, nodes settings.Nodes,
) (settings.TLSChange, error) {
	return runner.Within(ctx, time.Second, func() (settings.TLSChange, error) {
		return settings.DemandTLS(ctx, l.Config(), d, nodes)
	})
}

func (l localPostgres) TryTLSLogins(ctx context.Context, nodes []string) (remote.TLSLogins, error) {
	return runner.Within(ctx, 100*time.Millisecond, func() (remote.TLSLogins, error) {
		c, err := l.Conninfo(ctx)
		if err != nil || c.Empty() {
			return remote.TLSLogins{}, err
		}
		return l.Instance.TryTLSLogins(ctx, c, nodes)
	})
}

func (l localPostgres) UnrelatedFiles(ctx context.Context, ignored pg.UserFiles) (pg.UserFiles, error) {
	return runner.Within(ctx, 100*time.Millisecond, func() (pg.UserFiles, error) {
		if found, err := l.Libpq().UserFiles(ctx, pg.Conninfo{}); err != nil || found == (pg.UserFiles{}) {
			return pg.UserFiles{}, err
		}
		c, err := l.Conninfo(ctx)
		if err != nil || c.Empty() {
			return pg.UserFiles{}, err
		}
		return l.Libpq().Unrelated(ctx, c, ignored)
	})
}

func (l localPostgres) ChangeSetting(ctx context.Context, name, value string) error {
	return soon(ctx, func() error { return settings.Alter(ctx, l.Instance, name, value) })
}

func (l localPostgres) MarkSetting(ctx context.Context, name, value string) error {
	return soon(ctx, func() error { return settings.Mark(ctx, l.Config(), name, value) })
}

func (l localPostgres) GiveWay(ctx context.Context, name string) error {
	return soon(ctx, func() error { return settings.GiveWay(ctx, l.Instance, name) })
}

func (l localPostgres) ConfiguredAuthorship(ctx context.Context, name string) (query.Authorship, error) {
	return runner.Within(ctx, time.Second, func() (query.Authorship, error) {
		return settings.Authorship(ctx, l.Instance, name)
	})
}

func (l localPostgres) IsMarked(ctx context.Context, name string) (bool, error) {
	return runner.Within(ctx, time.Second, func() (bool, error) { return settings.IsMarked(l.Config(), name) })
}

func (l localPostgres) WALSpace(ctx context.Context) (volumes.Space, error) {
	return runner.Within(ctx, time.Second, func() (space volumes.Space, err error) {
		err = runner.AsUser(l.Config().User, func() error {
			space, err = volumes.SpaceOf(filepath.Join(l.Config().DataDir, "pg_wal"))
			return err
		})
		return space, err
	})
}

func (l localPostgres) FetchWAL(ctx context.Context, from pg.Conninfo, until wal.Position) error {
	return soon(ctx, func() error { return walcopy.FromStandby(ctx, l.Instance, from, until) })
}

func (l localPostgres) FetchForks(ctx context.Context, h wal.History) error {
	return soon(ctx, func() error { return walcopy.FetchForks(ctx, l.Instance, h) })
}

// soon runs a step, and returns soon after ctx has ended, even if the storage hangs.
func soon(ctx context.Context, step func() error) error {
	_, err := runner.Within(ctx, time.Second, func() (struct{}, error) { return struct{}{}, step() })
	return err
}

func (l localPostgres) Connect(ctx context.Context) (Conn, error) {
	conn, err := l.Instance.Connect(ctx)
	if err != nil {
		return nil, err
	}
	return localConn{conn, l.Instance}, nil
}

func (l localPostgres) OpenSubscriber(ctx context.Context, database string) (Subscriber, error) {
	conn, err := l.InDatabase(database).Connect(ctx)
	if err != nil {
		return nil, err
	}
	return conn, nil
}

func (l localPostgres) Launch(ctx context.Context) (Launched, error) {
	server, err := l.Instance.Launch(ctx)
	if err != nil {
		return nil, err
	}
	return server, nil
}

func (l localPostgres) ConfiguredSlots(ctx context.Context) (logical.State, error) {
	return runner.Within(ctx, time.Second, func() (logical.State, error) { return logical.ReadFiles(ctx, l.Instance) })
}

func (l localPostgres) PrimarySlots(ctx context.Context) (logical.State, error) {
	return logical.ReadPrimary(ctx, l.Instance)
}

func (l localPostgres) AdvancePrimarySlot(ctx context.Context, slot string, to wal.LSN) error {
	return logical.AdvanceOnPrimary(ctx, l.Instance, slot, to)
}

func (l localPostgres) SelfTest(ctx context.Context, nodes []string) (readiness.SelfTest, error) {
	return runner.Within(ctx, 100*time.Millisecond, func() (readiness.SelfTest, error) {
		return readiness.Test(ctx, l.Instance, nodes)
	})
}

func (l localPostgres) Needs(ctx context.Context) (readiness.Needs, error) {
	return readiness.ReadNeeds(ctx, l.Instance)
}

func (l localPostgres) HasSafetyCopy() bool { return newdata.Of(l.Instance).HasSafetyCopy() }

// volumeWait limits the query to systemd, which only improves an exit reason.
const volumeWait = time.Second

func (l localPostgres) MissingVolume() string {
	ctx, cancel := context.WithTimeout(context.Background(), volumeWait)
	defer cancel()
	c := l.Config()
	return volumes.Missing(ctx, c.User, c.DataDir, c.PGData)
}

func (l localPostgres) TablespacesToReplay(ctx context.Context) ([]string, error) {
	return runner.Within(ctx, time.Second, func() ([]string, error) { return l.Instance.TablespacesToReplay(ctx) })
}

func (l localPostgres) MakeTablespace(ctx context.Context, dir string) (bool, error) {
	return runner.Within(ctx, 0, func() (bool, error) { return volumes.MakeTablespace(ctx, l.Config().User, dir) })
}

func (l localPostgres) Watch() (Watched, error) {
	postmaster, err := l.Instance.Watch()
	if err != nil {
		return nil, err
	}
	return localWatched{postmaster}, nil
}

type localWatched struct{ *pg.Watched }

func (w localWatched) Pid() int { return w.PID }

type localConn struct {
	*query.Conn
	instance *pg.Instance
}

func (c localConn) LogicalSlots(ctx context.Context) (logical.State, error) {
	return logical.Read(ctx, c.Conn)
}

func (c localConn) CommitsWaitFrom(ctx context.Context) (wal.LSN, error) {
	return c.instance.CommitsWaitFrom(ctx, c.Conn)
}

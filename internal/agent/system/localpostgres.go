package system

import (
	"context"

	"pgsqlms/internal/pg"
	"pgsqlms/internal/wal"
)

// OpenLocal returns an instance on this machine.
func OpenLocal(c pg.Config) Postgres { return localPostgres{pg.New(c)} }

// localPostgres adapts the methods of pg.Instance that return concrete types to the interface Postgres.
type localPostgres struct{ *pg.Instance }

func (l localPostgres) WithSetting(name, value string) Postgres {
	return localPostgres{l.Instance.WithSetting(name, value)}
}

func (l localPostgres) Connect(ctx context.Context) (Conn, error) {
	conn, err := l.Instance.Connect(ctx)
	if err != nil {
		return nil, err
	}
	return localConn{conn, l.Instance}, nil
}

func (l localPostgres) Launch(ctx context.Context) (Launched, error) {
	server, err := l.Instance.Launch(ctx)
	if err != nil {
		return nil, err
	}
	return server, nil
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
	*pg.Conn
	instance *pg.Instance
}

func (c localConn) CommitsWaitFrom(ctx context.Context) (wal.LSN, error) {
	return c.instance.CommitsWaitFrom(ctx, c.Conn)
}

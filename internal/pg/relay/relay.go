// Package relay lets pg_rewind use a session that runs in a walsender, which a server grants even if its clients have
// taken all of max_connections; see conninfo.OpenInWALSender.
//
// pg_rewind cannot open such a session itself: it fetches files by the extended query protocol, which a walsender
// refuses (forbidden_in_wal_sender in postgres.c). So it connects to a Unix socket of this process, which sends its
// statements on as simple queries.
package relay

import (
	"context"
	"errors"
	"net"
	"os"
	"path/filepath"
	"sync"

	"github.com/jackc/pgx/v5/pgproto3"

	"pgsqlms/internal/pg/libpq"
	"pgsqlms/internal/pg/query"
	"pgsqlms/internal/sys/runner"
)

const (
	port                  = "5432" // only a part of the socket's name
	codeConnectionFailure = "08006"
)

// Run calls program with a connection string that leads to the server's session. The first client gets it, and only
// user can connect. The session is of no further use.
func Run(ctx context.Context, server *query.Conn, user runner.User, program func(dsn string) error) error {
	dir, err := os.MkdirTemp("/tmp", "pgsqlms-relay-") // root's TMPDIR may be closed to the user
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	listener, err := listen(ctx, dir, user)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithCancel(ctx)
	context.AfterFunc(ctx, func() { listener.Close() })
	var serving sync.WaitGroup
	serving.Go(func() { serve(ctx, listener, server) })
	err = program(libpq.Format(libpq.Values{"host": dir, "port": port}))
	cancel()
	serving.Wait()
	return err
}

// listen makes the socket in a directory that only this process can enter, and then opens that for the user.
func listen(ctx context.Context, dir string, user runner.User) (net.Listener, error) {
	path := filepath.Join(dir, ".s.PGSQL."+port)
	listener, err := new(net.ListenConfig).Listen(ctx, "unix", path)
	if err != nil {
		return nil, err
	}
	err = errors.Join(os.Chmod(path, 0o600), os.Chown(path, int(user.UID), -1))
	if err == nil {
		err = os.Chmod(dir, 0o711) //nolint:gosec // a directory, whose socket is the user's alone
	}
	if err != nil {
		listener.Close()
		return nil, err
	}
	return listener, nil
}

// serve serves one client, until that or ctx ends. An error is the client's to report.
func serve(ctx context.Context, listener net.Listener, server *query.Conn) {
	client, err := listener.Accept()
	if listener.Close(); err != nil {
		return
	}
	defer client.Close()
	stop := context.AfterFunc(ctx, func() { client.Close() })
	defer stop()
	s := session{client: pgproto3.NewBackend(client, client), server: server.PgConn, prepared: map[string]string{}}
	err = s.run(ctx)
	_ = s.send(&pgproto3.ErrorResponse{Severity: "FATAL", Code: codeConnectionFailure, Message: err.Error()})
}

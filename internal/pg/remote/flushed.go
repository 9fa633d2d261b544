package remote

import (
	"context"
	"errors"

	"github.com/jackc/pgx/v5/pgconn"

	"pgsqlms/internal/pg/conninfo"
	"pgsqlms/internal/pg/query"
	"pgsqlms/internal/pg/wal"
)

// ConfiguredConninfo returns the primary_conninfo in the configuration, for an instance that is down.
func (cl *Client) ConfiguredConninfo(ctx context.Context) (conninfo.Conninfo, error) {
	text, err := cl.dir.Setting(ctx, "primary_conninfo")
	if err != nil {
		return conninfo.Conninfo{}, err
	}
	c, err := cl.UsableConninfo(ctx, text)
	if err == nil && c.Empty() {
		err = errors.New("primary_conninfo is empty")
	}
	return c, err
}

// ErrPrimary means that a server which was taken for a standby is a primary.
var ErrPrimary = errors.New("found a primary, expected a standby")

// FlushedAt returns how far another standby, whose primary is gone, has flushed WAL. The timeline is from its
// pg_control and may lag.
//
// It waits for the WAL receiver to exit, which may still write and flush what it was sent. A restarted standby does not
// know what it had received until it has replayed it; that is an error. Afterwards it reports a segment boundary as
// received, and the replay position counts.
func (cl *Client) FlushedAt(ctx context.Context, c conninfo.Conninfo, system string) (wal.Position, error) {
	conn, err := cl.ConnectRemote(ctx, c)
	if err != nil {
		return wal.Position{}, err
	}
	defer conn.Close()
	if err := conn.AwaitNoReceiver(ctx, system); err != nil {
		return wal.Position{}, err
	}
	w, err := conn.WALEnds(ctx)
	switch {
	case err != nil:
		return wal.Position{}, err
	case !w.InRecovery:
		return wal.Position{}, ErrPrimary
	case !w.Complete:
		return wal.Position{}, errors.New("it has not yet replayed the WAL that it was started with")
	}
	return wal.Position{Timeline: w.Control.Timeline, LSN: max(w.Receive, w.Replay)}, nil
}

// IsPrimaryAt reports whether another server answers as a primary of that system. It does not wait for a WAL receiver.
func (cl *Client) IsPrimaryAt(ctx context.Context, c conninfo.Conninfo, system string) bool {
	conn, err := cl.ConnectRemote(ctx, c)
	if err != nil {
		return false
	}
	defer conn.Close()
	r, err := conn.Single(ctx,
		"SELECT pg_catalog.pg_is_in_recovery(), (pg_catalog.pg_control_system()).system_identifier", 2)
	return err == nil && !r.Bool(0) && r.Text(1) == system
}

// RecordLengthAt returns the length of the WAL record that starts at begin, read from a standby over a replication
// connection.
func (cl *Client) RecordLengthAt(ctx context.Context, c conninfo.Conninfo, begin wal.Position) (uint32, error) {
	configs, err := cl.Configs(ctx, c)
	if err != nil {
		return 0, err
	}
	err = errors.New("primary_conninfo names no server")
	for _, config := range configs {
		var conn *pgconn.PgConn
		if conn, err = conninfo.Open(ctx, config); err == nil {
			return query.RecordLength(ctx, &query.Conn{PgConn: conn}, begin)
		}
		err = &query.ConnectError{Address: query.AddressOf(config.Host, int(config.Port)), Err: err}
	}
	return 0, err
}

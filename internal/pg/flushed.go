package pg

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgproto3"

	"pgsqlms/internal/command"
	"pgsqlms/internal/pg/conninfo"
	"pgsqlms/internal/pg/textparse"
	"pgsqlms/internal/wal"
)

// receiverPollInterval is the pause between checks whether a WAL receiver has exited.
const receiverPollInterval = 5 * time.Millisecond

// receivesSQL checks for a row in pg_stat_wal_receiver, which exists while the receiver is connected. Any role can see that.
// The receiver of a cascading standby does not count: it stays connected, and gets only what its upstream has flushed.
const receivesSQL = `
SELECT EXISTS (SELECT FROM ` + connectedReceiverSQL + `) AND NOT EXISTS (
         SELECT FROM pg_catalog.pg_settings
         WHERE name = 'primary_conninfo' AND pg_catalog.strpos(setting, '` + conninfo.UpstreamMark + `') > 0),
       (pg_catalog.pg_control_system()).system_identifier`

// ConfiguredConninfo returns the primary_conninfo in the configuration, for an instance that is down.
func (cl *Remote) ConfiguredConninfo(ctx context.Context) (conninfo.Conninfo, error) {
	text, err := cl.dir.setting(ctx, "primary_conninfo")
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

// FlushedAt returns how far another standby, whose primary is gone, has flushed WAL. The timeline is from its pg_control and
// may lag.
//
// It waits for the WAL receiver to exit, which may still write and flush what it was sent. A restarted standby does not know
// what it had received until it has replayed it; that is an error. Afterwards it reports a segment boundary as received, and
// the replay position counts.
func (cl *Remote) FlushedAt(ctx context.Context, c conninfo.Conninfo, system string) (wal.Position, error) {
	conn, err := cl.ConnectRemote(ctx, c)
	if err != nil {
		return wal.Position{}, err
	}
	defer conn.Close()
	if err := conn.awaitNoReceiver(ctx, system); err != nil {
		return wal.Position{}, err
	}
	w, err := conn.walEnds(ctx)
	switch {
	case err != nil:
		return wal.Position{}, err
	case !w.inRecovery:
		return wal.Position{}, ErrPrimary
	case !w.complete:
		return wal.Position{}, errors.New("it has not yet replayed the WAL that it was started with")
	}
	return wal.Position{Timeline: w.control.Timeline, LSN: max(w.receive, w.replay)}, nil
}

// IsPrimaryAt reports whether another server answers as a primary of that system. It does not wait for a WAL receiver.
func (cl *Remote) IsPrimaryAt(ctx context.Context, c conninfo.Conninfo, system string) bool {
	conn, err := cl.ConnectRemote(ctx, c)
	if err != nil {
		return false
	}
	defer conn.Close()
	r, err := conn.single(ctx, "SELECT pg_catalog.pg_is_in_recovery(), (pg_catalog.pg_control_system()).system_identifier", 2)
	return err == nil && !r.bool(0) && r.text(1) == system
}

func (c *Conn) awaitNoReceiver(ctx context.Context, system string) error {
	for seen := false; ; seen = true {
		r, err := c.single(ctx, receivesSQL, 2)
		switch {
		case err != nil && seen:
			return fmt.Errorf("its WAL receiver is still connected: %w", err)
		case err != nil:
			return err
		case r.text(1) != system:
			return fmt.Errorf("found the system identifier %s, expected %s", textparse.Clip(r.text(1)), system)
		case !r.bool(0):
			return nil
		}
		_ = command.Pause(ctx, receiverPollInterval) // if ctx has ended, the next query fails
	}
}

// RecordLengthAt returns the length of the WAL record that starts at begin, read from a standby over a replication connection.
func (cl *Remote) RecordLengthAt(ctx context.Context, c conninfo.Conninfo, begin wal.Position) (uint32, error) {
	configs, err := cl.configs(ctx, c)
	if err != nil {
		return 0, err
	}
	err = errors.New("primary_conninfo names no server")
	for _, config := range configs {
		var conn *pgconn.PgConn
		if conn, err = conninfo.Open(ctx, config); err == nil {
			return recordLength(ctx, &Conn{conn: conn}, begin)
		}
		err = &connectError{address: addressOf(config.Host, int(config.Port)), err: err}
	}
	return 0, err
}

// recordLength streams until the first WAL data arrives, reads the length from it, and closes the connection.
func recordLength(ctx context.Context, c *Conn, begin wal.Position) (uint32, error) {
	const xLogDataHeader = 25 // 'w', start LSN, the server's end of WAL, its clock
	defer c.Close()
	c.conn.Frontend().SendQuery(&pgproto3.Query{String: startReplicationSQL("", begin)})
	if err := c.conn.Frontend().Flush(); err != nil {
		return 0, err
	}
	for {
		message, err := c.conn.ReceiveMessage(ctx)
		if err != nil {
			return 0, err
		}
		switch m := message.(type) {
		case *pgproto3.ErrorResponse:
			return 0, pgconn.ErrorResponseToPgError(m)
		case *pgproto3.CopyData:
			if len(m.Data) >= xLogDataHeader+4 && m.Data[0] == 'w' && binary.BigEndian.Uint64(m.Data[1:]) == uint64(begin.LSN) {
				return binary.NativeEndian.Uint32(m.Data[xLogDataHeader:]), nil
			}
		}
	}
}

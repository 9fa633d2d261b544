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
	"pgsqlms/internal/pg/textparse"
	"pgsqlms/internal/wal"
)

// receiverPollInterval is the pause between two questions whether a WAL receiver has ended.
const receiverPollInterval = 5 * time.Millisecond

// Any role may see that there is a row. It is there while the receiver is connected.
const receivesSQL = `
SELECT EXISTS (SELECT FROM pg_catalog.pg_stat_wal_receiver), (pg_catalog.pg_control_system()).system_identifier`

// ConfiguredConninfo is Conninfo of an instance that is down.
func (i *Instance) ConfiguredConninfo(ctx context.Context) (Conninfo, error) {
	text, err := i.setting(ctx, "primary_conninfo")
	if err != nil {
		return Conninfo{}, err
	}
	c, err := i.UsableConninfo(ctx, text)
	if err == nil && c.Empty() {
		err = errors.New("primary_conninfo is empty")
	}
	return c, err
}

// FlushedAt asks a standby whose primary is gone how far it has flushed. The timeline is that of its pg_control, which may lag.
//
// It waits for the end of the WAL receiver, which may still write and flush what it was sent. A standby that was restarted knows
// nothing of what it had received until it has replayed that, which is an error. After that it names the beginning of a segment as
// received, and what it has replayed counts.
func (i *Instance) FlushedAt(ctx context.Context, c Conninfo, system string) (wal.Position, error) {
	conn, err := i.Neighbour(ctx, c)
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
		return wal.Position{}, errors.New("found a primary, expected a standby")
	case !w.complete:
		return wal.Position{}, errors.New("it has not yet replayed the WAL that it was started with")
	}
	return wal.Position{Timeline: w.controlTimeline, LSN: max(w.receive, w.replay)}, nil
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
		_ = command.Pause(ctx, receiverPollInterval) // the next question fails then
	}
}

// RecordLengthAt asks a standby, over a connection for replication, for the length of the record that begins at a place in its WAL.
func (i *Instance) RecordLengthAt(ctx context.Context, c Conninfo, begin wal.Position) (uint32, error) {
	configs, err := i.configs(ctx, c)
	if err != nil {
		return 0, err
	}
	err = errors.New("primary_conninfo names no server")
	for _, config := range configs {
		var conn *pgconn.PgConn
		if conn, err = pgconn.ConnectConfig(ctx, config); err == nil {
			return recordLength(ctx, &Conn{conn: conn}, begin)
		}
		err = &connectError{address: addressOf(config.Host, int(config.Port)), err: err}
	}
	return 0, err
}

// recordLength streams until the first piece of WAL has come, and leaves.
func recordLength(ctx context.Context, c *Conn, begin wal.Position) (uint32, error) {
	const xLogDataHeader = 25 // 'w', where the data begin, where the server's WAL ends, its time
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

package query

import (
	"context"
	"encoding/binary"
	"fmt"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgproto3"

	"pgsqlms/internal/pg/wal"
)

// xLogDataHeader is the size of what precedes WAL in a message: 'w', the start LSN, the server's end of WAL, its clock.
const xLogDataHeader = 25

// RequestWAL asks a new connection for the WAL from a position on, without a slot. ReceiveWAL then returns that WAL.
func (c *Conn) RequestWAL(ctx context.Context, from wal.Position) error {
	// Before PostgreSQL 15, a standby refuses to stream unless IDENTIFY_SYSTEM has told the walsender its timeline
	// (StartReplication in walsender.c).
	if _, _, err := c.Identify(ctx); err != nil {
		return err
	}
	return c.sendStartReplication("", from)
}

// ReceiveWAL returns the WAL of the next message that has any, which must begin at the LSN at. The bytes are valid
// until the next call.
func (c *Conn) ReceiveWAL(ctx context.Context, at wal.LSN) ([]byte, error) {
	for {
		message, err := c.PgConn.ReceiveMessage(ctx)
		if err != nil {
			return nil, err
		}
		switch m := message.(type) {
		case *pgproto3.ErrorResponse:
			return nil, pgconn.ErrorResponseToPgError(m)
		case *pgproto3.CopyDone, *pgproto3.ReadyForQuery:
			return nil, fmt.Errorf("it has stopped sending at %s", at)
		case *pgproto3.CopyData:
			if len(m.Data) < xLogDataHeader || m.Data[0] != 'w' {
				continue
			}
			if found := wal.LSN(binary.BigEndian.Uint64(m.Data[1:])); found != at {
				return nil, fmt.Errorf("it has sent WAL from %s on, expected %s", found, at)
			}
			return m.Data[xLogDataHeader:], nil
		}
	}
}

// RecordLength returns the length of the record that begins at a position, and closes the connection.
func RecordLength(ctx context.Context, c *Conn, begin wal.Position) (uint32, error) {
	const lengthSize = 4
	defer c.Close()
	if err := c.RequestWAL(ctx, begin); err != nil {
		return 0, err
	}
	data, err := c.ReceiveWAL(ctx, begin.LSN)
	if err != nil {
		return 0, err
	}
	if len(data) < lengthSize {
		return 0, fmt.Errorf("it has sent %d bytes of the record at %s, expected %d at least", len(data),
			begin.LSN, lengthSize)
	}
	return binary.NativeEndian.Uint32(data), nil
}

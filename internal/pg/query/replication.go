package query

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"syscall"
	"time"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgproto3"

	"pgsqlms/internal/pg/wal"
)

// Terminate sends Terminate and waits until the server closes the connection, which it does after releasing everything
// the session held (socket_close in pqcomm.c).
func (c *Conn) Terminate(ctx context.Context) error {
	c.PgConn.Frontend().Send(&pgproto3.Terminate{})
	if err := c.PgConn.Frontend().Flush(); err != nil {
		return err
	}
	stop := context.AfterFunc(ctx, func() { _ = c.PgConn.Conn().SetReadDeadline(time.Now()) })
	defer stop()
	_, err := io.Copy(io.Discard, c.PgConn.Conn())
	if ctx.Err() != nil {
		return ctx.Err()
	}
	if errors.Is(err, syscall.ECONNRESET) || errors.Is(err, io.ErrUnexpectedEOF) {
		// the connection is closed either way
		return nil
	}
	return err
}

// History fetches a timeline's history with TIMELINE_HISTORY. Timeline 1 has none.
func (c *Conn) History(ctx context.Context, t wal.Timeline) (wal.History, error) {
	if t == 1 {
		return wal.History{Timeline: 1}, nil
	}
	text, err := c.HistoryFile(ctx, t)
	if err != nil {
		return wal.History{}, err
	}
	return wal.ParseHistory(t, text)
}

// HistoryFile returns the text of a timeline's history file.
func (c *Conn) HistoryFile(ctx context.Context, t wal.Timeline) (string, error) {
	r, err := c.Single(ctx, fmt.Sprintf("TIMELINE_HISTORY %d", t), 2)
	if err != nil {
		return "", err
	}
	return r.Text(1), nil
}

// IsStandby reports whether the server is a standby, and works over a physical replication connection. Since 14 the
// server reports in_hot_standby; before that it goes by transaction_read_only, which in our sessions is on only for a
// standby.
func (c *Conn) IsStandby(ctx context.Context) (bool, error) {
	if value := c.PgConn.ParameterStatus("in_hot_standby"); value != "" {
		return value == "on", nil
	}
	r, err := c.Single(ctx, "SHOW transaction_read_only", 1)
	return r.Text(0) == "on", err
}

// StartReplication runs START_REPLICATION and returns the server's refusal, if any. The server notices a removed
// segment only when it reads it, after it has confirmed the start; so this waits for the first WAL data, if there is
// any. It must follow Identify; see RequestWAL.
func (c *Conn) StartReplication(ctx context.Context, slot string, from, end wal.Position) error {
	if err := c.sendStartReplication(slot, from); err != nil {
		return err
	}
	for {
		message, err := c.PgConn.ReceiveMessage(ctx)
		if err != nil {
			return err
		}
		switch m := message.(type) {
		case *pgproto3.ErrorResponse:
			return replicationError{pgconn.ErrorResponseToPgError(m)}
		case *pgproto3.CopyBothResponse:
			if from == end {
				return nil
			}
		case *pgproto3.CopyData, *pgproto3.CopyDone, *pgproto3.CommandComplete, *pgproto3.RowDescription:
			return nil
		}
	}
}

func (c *Conn) sendStartReplication(slot string, from wal.Position) error {
	command := "START_REPLICATION "
	if slot != "" {
		command += `SLOT "` + strings.ReplaceAll(slot, `"`, `""`) + `" `
	}
	c.PgConn.Frontend().SendQuery(&pgproto3.Query{
		String: command + fmt.Sprintf("PHYSICAL %s TIMELINE %d", from.LSN, from.Timeline),
	})
	return c.PgConn.Frontend().Flush()
}

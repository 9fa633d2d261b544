package query

import (
	"context"
	"fmt"
	"slices"

	"github.com/jackc/pgx/v5/pgproto3"

	"pgsqlms/internal/pg/wal"
)

// Row is one row of a result, in text form, by position.
type Row [][]byte

func (r Row) null(n int) bool { return n >= len(r) || r[n] == nil }

// Text returns column n; empty for NULL.
func (r Row) Text(n int) string {
	if r.null(n) {
		return ""
	}
	return string(r[n])
}

// Bool reports whether column n is true.
func (r Row) Bool(n int) bool { return r.Text(n) == "t" }

// LSN parses column n as an LSN; nil for NULL.
func (r Row) LSN(n int) (*wal.LSN, error) {
	if r.null(n) {
		return nil, nil
	}
	l, err := wal.ParseLSN(r.Text(n))
	if err != nil {
		return nil, err
	}
	return &l, nil
}

// Timeline parses column n as a timeline; zero for NULL or 0.
func (r Row) Timeline(n int) (wal.Timeline, error) {
	if s := r.Text(n); s != "" && s != "0" {
		return wal.ParseTimeline(s)
	}
	return 0, nil
}

// Query sends statements in one message and collects every result: one round
// trip however many there are.
func (c *Conn) Query(ctx context.Context, sql string) ([][]Row, error) {
	results, err := c.PgConn.Exec(ctx, sql).ReadAll()
	if err != nil {
		return nil, fmt.Errorf("asking the server: %w", err)
	}
	tables := make([][]Row, len(results))
	for n, result := range results {
		for _, values := range result.Rows {
			tables[n] = append(tables[n], Row(values))
		}
	}
	return tables, nil
}

// Single runs a query that must return exactly one row with at least that many columns.
func (c *Conn) Single(ctx context.Context, sql string, columns int) (Row, error) {
	tables, err := c.Query(ctx, sql)
	if err != nil {
		return nil, err
	}
	if len(tables) != 1 {
		return nil, fmt.Errorf("the server gave %d results, expected 1", len(tables))
	}
	return only(tables[0], columns)
}

// Rows runs one query, and returns that many columns of its rows as text. NULL is the empty text.
func (c *Conn) Rows(ctx context.Context, sql string, columns int) (rows [][]string, err error) {
	tables, err := c.Query(ctx, sql)
	for _, r := range slices.Concat(tables...) {
		if len(r) < columns {
			return nil, fmt.Errorf("the server gave a row of %d columns, expected %d", len(r), columns)
		}
		texts := make([]string, columns)
		for n := range texts {
			texts[n] = r.Text(n)
		}
		rows = append(rows, texts)
	}
	return rows, err
}

func only(rows []Row, columns int) (Row, error) {
	if len(rows) != 1 || len(rows[0]) < columns {
		return nil, fmt.Errorf("the server gave %d rows, expected one of %d columns", len(rows), columns)
	}
	return rows[0], nil
}

// InRecovery reports whether the server is replaying WAL: it is a standby or is starting up.
func (c *Conn) InRecovery(ctx context.Context) (bool, error) {
	r, err := c.Single(ctx, "SELECT pg_catalog.pg_is_in_recovery()", 1)
	if err != nil {
		return false, err
	}
	return r.Bool(0), nil
}

// Checkpoint runs a CHECKPOINT and waits until it finishes or ctx ends. The server completes it in either case.
func (c *Conn) Checkpoint(ctx context.Context) error {
	_, err := c.Query(ctx, "CHECKPOINT")
	return err
}

// RequestCheckpoint sends a CHECKPOINT and returns at once, because the end of a wait would cancel the statement. The
// connection can only be closed afterwards. A spread checkpoint that is under way is completed without further pauses.
func (c *Conn) RequestCheckpoint(ctx context.Context) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	c.PgConn.Frontend().SendQuery(&pgproto3.Query{String: "CHECKPOINT"})
	return c.PgConn.Frontend().Flush()
}

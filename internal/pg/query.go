package pg

import (
	"context"
	"fmt"
	"slices"

	"github.com/jackc/pgx/v5/pgproto3"

	"pgsqlms/internal/wal"
)

// row is one row of a result, in text form, by position.
type row [][]byte

func (r row) null(n int) bool { return n >= len(r) || r[n] == nil }

// text returns column n; empty for NULL.
func (r row) text(n int) string {
	if r.null(n) {
		return ""
	}
	return string(r[n])
}

// bool reports whether column n is true.
func (r row) bool(n int) bool { return r.text(n) == "t" }

// lsn parses column n as an LSN; nil for NULL.
func (r row) lsn(n int) (*wal.LSN, error) {
	if r.null(n) {
		return nil, nil
	}
	l, err := wal.ParseLSN(r.text(n))
	if err != nil {
		return nil, err
	}
	return &l, nil
}

// timeline parses column n as a timeline; zero for NULL or 0.
func (r row) timeline(n int) (wal.Timeline, error) {
	if s := r.text(n); s != "" && s != "0" {
		return wal.ParseTimeline(s)
	}
	return 0, nil
}

// query sends statements in one message and collects every result: one round
// trip however many there are.
func (c *Conn) query(ctx context.Context, sql string) ([][]row, error) {
	results, err := c.conn.Exec(ctx, sql).ReadAll()
	if err != nil {
		return nil, fmt.Errorf("asking the server: %w", err)
	}
	tables := make([][]row, len(results))
	for n, result := range results {
		for _, values := range result.Rows {
			tables[n] = append(tables[n], row(values))
		}
	}
	return tables, nil
}

// single runs a query that must return exactly one row with at least that many columns.
func (c *Conn) single(ctx context.Context, sql string, columns int) (row, error) {
	tables, err := c.query(ctx, sql)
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
	tables, err := c.query(ctx, sql)
	for _, r := range slices.Concat(tables...) {
		if len(r) < columns {
			return nil, fmt.Errorf("the server gave a row of %d columns, expected %d", len(r), columns)
		}
		texts := make([]string, columns)
		for n := range texts {
			texts[n] = r.text(n)
		}
		rows = append(rows, texts)
	}
	return rows, err
}

func only(rows []row, columns int) (row, error) {
	if len(rows) != 1 || len(rows[0]) < columns {
		return nil, fmt.Errorf("the server gave %d rows, expected one of %d columns", len(rows), columns)
	}
	return rows[0], nil
}

// InRecovery reports whether the server is replaying WAL: it is a standby or is starting up.
func (c *Conn) InRecovery(ctx context.Context) (bool, error) {
	r, err := c.single(ctx, "SELECT pg_catalog.pg_is_in_recovery()", 1)
	if err != nil {
		return false, err
	}
	return r.bool(0), nil
}

// Checkpoint runs a CHECKPOINT and waits until it finishes or ctx ends. The server completes it in either case.
func (c *Conn) Checkpoint(ctx context.Context) error {
	_, err := c.query(ctx, "CHECKPOINT")
	return err
}

// RequestCheckpoint sends a CHECKPOINT and returns at once, because the end of a wait would cancel the statement. The connection
// can only be closed afterwards. A spread checkpoint that is under way is completed without further pauses.
func (c *Conn) RequestCheckpoint(ctx context.Context) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	c.conn.Frontend().SendQuery(&pgproto3.Query{String: "CHECKPOINT"})
	return c.conn.Frontend().Flush()
}

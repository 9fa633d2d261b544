package scenario

import (
	"context"
	"fmt"
	"time"

	"pgsqlms/test/lab"
)

// pgbench has 75 MB of tables. It gets a rate that every system reaches, so that all have as much to write, to recover
// and to rewind.
const PgbenchScale, PgbenchRate = "5", "200"

// SparseTableSQL creates a table for SparseRowsSQL, unless it exists.
func SparseTableSQL(table string) string {
	return "create table if not exists " + table + "(filler text) with (fillfactor = 10, autovacuum_enabled = false)"
}

// SparseRowsSQL adds so many MB to such a table. With one row on each page, that takes a sixteenth of it in WAL.
func SparseRowsSQL(table string, mb int) string {
	return fmt.Sprintf("insert into %s select repeat('x', 440) from generate_series(1, %d)", table, mb*pagesPerMB)
}

// warmUp is how long pgbench runs before the writer begins.
const warmUp = 3 * time.Second

// WithLoad gives a scenario a primary that is busy: so many MB of buffers are dirty on all nodes, and pgbench writes
// through the clients' address. pgbench ends when it loses its connections.
func WithLoad(s Scenario, mb int) Scenario {
	s.Name += fmt.Sprintf(", pgbench and %d MB dirty", mb)
	s.Prepare = Then(s.Prepare, func(ctx context.Context, p *Play) error {
		if err := p.createPgbenchTables(ctx); err != nil {
			return err
		}
		if err := p.dirtySparsely(ctx, mb); err != nil {
			return err
		}
		return p.startPgbench(ctx)
	})
	return s
}

func (p *Play) createPgbenchTables(ctx context.Context) error {
	missing, err := p.Lab.SQL(ctx, p.Primary, "select to_regclass('pgbench_accounts') is null")
	if err != nil || missing != "t" {
		return err
	}
	return p.pgbench(ctx, "--initialize", "--quiet", "--scale", PgbenchScale)
}

// dirtySparsely makes buffers dirty with little WAL, as updates all over a database do. A checkpoint comes first, so
// that every play has the same past.
func (p *Play) dirtySparsely(ctx context.Context, mb int) error {
	const table = "lab_sparse"
	reset := "create extension if not exists pg_buffercache; " + SparseTableSQL(table) + "; truncate " + table
	if _, err := p.Lab.SQL(ctx, p.Primary, reset); err != nil {
		return err
	}
	if err := p.checkpointAll(ctx); err != nil {
		return err
	}
	if _, err := p.Lab.SQL(ctx, p.Primary, SparseRowsSQL(table, mb)); err != nil {
		return err
	}
	return p.countDirty(ctx)
}

// startPgbench begins the load, which goes on until the play is over at the latest.
func (p *Play) startPgbench(ctx context.Context) error {
	running, stop := context.WithTimeout(context.WithoutCancel(ctx), 5*time.Minute)
	ended := make(chan struct{})
	var early error
	go func() {
		defer close(ended)
		early = p.pgbench(running, "--no-vacuum", "--client", "4", "--rate", PgbenchRate, "--time", "300")
	}()
	p.stops = append(p.stops, func() { stop(); <-ended }) // how it ends then does not matter
	err := lab.Pause(ctx, warmUp)
	select {
	case <-ended:
		return fmt.Errorf("pgbench has ended before the fault: %w", early)
	default:
		return err
	}
}

func (p *Play) pgbench(ctx context.Context, args ...string) error {
	database := p.Lab.DSN(p.Lab.VIP())
	if p.login.User != "" {
		database += " user=" + p.login.User + " password=" + p.login.Password
	}
	return p.Lab.RunOnClient(ctx, "pgbench", append(args, database)...)
}

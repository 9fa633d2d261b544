package main

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"time"

	"golang.org/x/sys/unix"

	"pgsqlms/test/lab"
	"pgsqlms/test/scenario"
)

// The table ballast gives the database its size. The table sides gets the rows by which two primaries differ.
var tablesSQL = scenario.SparseTableSQL("ballast") +
	"; create table if not exists sides(lost bool) with (autovacuum_enabled = false)"

const (
	// batchMB is written between two checkpoints. More would make the disk stall for seconds, and a system fail over.
	batchMB = 250
	// sideRows is how many rows each of the two primaries writes after the fork.
	sideRows = 1000
)

// fill grows the database to a size, on the disks of all nodes.
func (c *cluster) fill(ctx context.Context, mb int) error {
	c.say(fmt.Sprintf("filling the database to %d MB", mb))
	if err := c.LeaveReplay(ctx, true); err != nil { // Patroni's maintenance mode: its etcd shares the busy disk
		return err
	}
	for full := false; !full; {
		var err error
		if full, err = c.fillBatch(ctx, mb); err != nil {
			return err
		}
	}
	if err := c.LeaveReplay(ctx, false); err != nil {
		return err
	}
	return c.WaitWhole(ctx)
}

// fillBatch writes one batch, unless the database is full.
func (c *cluster) fillBatch(ctx context.Context, mb int) (full bool, err error) {
	primary, err := c.Primary(ctx)
	if err != nil {
		return false, err
	}
	has, err := c.number(ctx, primary, tablesSQL+"; select pg_database_size(current_database()) >> 20")
	if err != nil || has >= mb {
		return true, err
	}
	var disk unix.Statfs_t
	if err := unix.Statfs(c.Dir(), &disk); err != nil {
		return false, err
	}
	const spareMB = 1024 // of each node, for WAL
	if free, want := int(disk.Bavail*uint64(disk.Bsize)>>20), len(c.Nodes())*(mb-has+spareMB); free < want {
		return false, fmt.Errorf("%d MB are free in %s, expected %d MB: give a smaller -repair-mb", free, c.Dir(), want)
	}
	if _, err := c.SQL(ctx, primary, scenario.SparseRowsSQL("ballast", min(mb-has, batchMB))); err != nil {
		return false, err
	}
	return false, c.checkpointAll(ctx, primary)
}

// pgbenchSeconds is how long pgbench runs before each loss.
const pgbenchSeconds = "10"

func (c *cluster) pgbench(ctx context.Context, args ...string) error {
	ctx, cancel := context.WithTimeout(ctx, repairBound)
	defer cancel()
	return c.RunOnClient(ctx, "pgbench", append(args, c.DSN(c.VIP()))...)
}

// checkpointAll leaves no node anything to write or to replay.
func (c *cluster) checkpointAll(ctx context.Context, primary string) error {
	end, err := c.SQL(ctx, primary, "checkpoint; select pg_current_wal_flush_lsn()")
	if err != nil {
		return err
	}
	for _, n := range c.Nodes() {
		if n.Name == primary {
			continue
		}
		err := lab.Await(ctx, repairBound, repairPoll, func(ctx context.Context) error {
			return c.expect(ctx, n.Name, fmt.Sprintf("select pg_last_wal_replay_lsn() >= '%s'", end), "t")
		})
		if err != nil {
			return err
		}
		if _, err := c.SQL(ctx, n.Name, "checkpoint"); err != nil {
			return err
		}
	}
	return nil
}

// divergence is a lost primary that has commits of its own, and its successor.
type divergence struct {
	old, primary string
	lost         time.Time
	bytes        int    // of WAL that only the old primary has
	ballast      string // a file that neither has changed since the fork, below the data directory
}

// diverge runs pgbench, cuts the primary off, commits rows on it, and takes its power. It returns when another node has
// committed other rows.
func (c *cluster) diverge(ctx context.Context) (d divergence, err error) {
	if d.old, err = c.Primary(ctx); err != nil {
		return d, err
	}
	if d.ballast, err = c.SQL(ctx, d.old, "truncate sides; select pg_relation_filepath('ballast')"); err != nil {
		return d, err
	}
	if err := c.checkpointAll(ctx, d.old); err != nil {
		return d, err
	}
	if err := c.pgbench(ctx, "--no-vacuum", "--client", "4", "--rate", scenario.PgbenchRate, "--time",
		pgbenchSeconds); err != nil {
		return d, err
	}
	d.lost = time.Now()
	if d.bytes, err = c.loseWithRows(ctx, d.old); err != nil {
		return d, err
	}
	err = lab.Await(ctx, repairBound, repairPoll, func(ctx context.Context) (err error) {
		if d.primary, err = c.Primary(ctx); err != nil {
			return err
		}
		return c.streamsTo(ctx, d.primary, len(c.Nodes())-2)
	})
	if err != nil {
		return d, fmt.Errorf("no failover: %w", err)
	}
	ctx, cancel := context.WithTimeout(ctx, repairBound)
	defer cancel()
	_, err = c.SQL(ctx, d.primary, fmt.Sprintf("insert into sides select false from generate_series(1, %d)", sideRows))
	return d, errors.Join(err, c.hasOnlyNewRows(ctx, d.primary))
}

// loseWithRows returns how much WAL the node has flushed after its cable was pulled. The cable is back for its next
// boot.
func (c *cluster) loseWithRows(ctx context.Context, node string) (bytes int, err error) {
	if err := c.Cut(ctx, node); err != nil {
		return 0, err
	}
	from, err := c.SQL(ctx, node, "select pg_current_wal_flush_lsn()")
	if err != nil {
		return 0, err
	}
	bytes, err = c.number(ctx, node, fmt.Sprintf(`set synchronous_commit = local;
		insert into sides select true from generate_series(1, %d);
		commit; select pg_current_wal_flush_lsn() - '%s'`, sideRows, from))
	if err != nil {
		return 0, err
	}
	if bytes == 0 {
		return 0, fmt.Errorf("%s has flushed no WAL of its own, expected %d rows", node, sideRows)
	}
	if err := c.KillNode(ctx, node); err != nil {
		return 0, err
	}
	return bytes, c.Heal(ctx, node)
}

// followsAgain says what is missing until all nodes stream, and the old primary has its successor's rows in place of
// its own.
func (c *cluster) followsAgain(ctx context.Context, d divergence) error {
	if err := c.streamsTo(ctx, d.primary, len(c.Nodes())-1); err != nil {
		return err
	}
	return c.hasOnlyNewRows(ctx, d.old)
}

func (c *cluster) streamsTo(ctx context.Context, primary string, standbys int) error {
	return c.expect(ctx, primary, "select count(*) from pg_stat_replication where state = 'streaming'",
		strconv.Itoa(standbys))
}

func (c *cluster) hasOnlyNewRows(ctx context.Context, node string) error {
	return c.expect(ctx, node, "select count(*), bool_or(lost) from sides", fmt.Sprintf("%d|f", sideRows))
}

// expect returns an error unless a query has this result.
func (c *cluster) expect(ctx context.Context, node, sql, want string) error {
	found, err := c.SQL(ctx, node, sql)
	if err == nil && found != want {
		err = fmt.Errorf("%s on %s: found %q, expected %q", sql, node, found, want)
	}
	return err
}

func (c *cluster) number(ctx context.Context, node, sql string) (int, error) {
	text, err := c.SQL(ctx, node, sql)
	if err != nil {
		return 0, err
	}
	return strconv.Atoi(text)
}

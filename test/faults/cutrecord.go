package faults

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"golang.org/x/sys/unix"

	"pgsqlms/internal/pg/wal"
	"pgsqlms/test/lab"
)

// The ways to leave the standbys with WAL that ends within a record. Each returns when the primary is to be lost.

const (
	megabyte  = 1 << 20
	segmentMB = 16
	// cutBound is for the WAL of any of them to reach the standbys.
	cutBound = 20 * time.Second
)

// bulkInsert writes a little more than so many MB of WAL, in records of 1 kB. Its commit never comes.
func bulkInsert(mb int) string {
	return fmt.Sprintf("begin; create table bulk as select repeat('x', 1000) from generate_series(1, %d); "+
		"select pg_sleep(60)", mb*1000)
}

// writeInBulk returns at some point of a bulk insert, while the other clients go on.
func (p *Play) writeInBulk(ctx context.Context, primary string) error {
	from, err := p.position(ctx, primary, "select pg_current_wal_lsn()")
	if err != nil {
		return err
	}
	if err := p.inBackground(ctx, primary, bulkInsert(100)); err != nil {
		return err
	}
	return p.awaitReceived(ctx, p.others(primary)[0], from+wal.LSN((4+p.Rand.IntN(24))*megabyte))
}

// stopAtSegmentEnd has the primary flush its WAL up to the end of a segment, and no further. That is where a bulk
// insert flushes by itself. Whoever else would flush stands still: the clients, the WAL writer, the background writer.
func (p *Play) stopAtSegmentEnd(ctx context.Context, primary string) error {
	from, err := p.nextSegment(ctx, primary)
	if err != nil {
		return err
	}
	p.clientsHeld.Store(true)
	if err := p.Lab.HoldClients(ctx, primary); err != nil {
		return err
	}
	for _, process := range []string{"walwriter", "background writer"} {
		if err := p.stopIdle(ctx, primary, process); err != nil {
			return err
		}
	}
	// The segment is written when the insert needs its last buffer again, 4 MB later.
	if err := p.inBackground(ctx, primary, bulkInsert(segmentMB+5)); err != nil {
		return err
	}
	return p.eachOf(p.others(primary), func(node string) error {
		return p.awaitReceived(ctx, node, from+segmentMB*megabyte)
	})
}

// stopIdle stops a process of PostgreSQL in its main loop. Elsewhere it could hold a lock that all writers need.
func (p *Play) stopIdle(ctx context.Context, node, process string) error {
	idle := fmt.Sprintf("select wait_event_type from pg_stat_activity where backend_type = '%s'", process)
	return lab.Await(ctx, cutBound, 20*time.Millisecond, func(ctx context.Context) error {
		if err := p.Lab.SignalPostgres(ctx, node, process, unix.SIGSTOP); err != nil {
			return err
		}
		result, err := p.Lab.Exec(ctx, node, lab.ExecOptions{User: "postgres"}, p.psql(), "-XAtc", idle)
		if err == nil && result.Stdout == "Activity\n" {
			return nil
		}
		return errors.Join(fmt.Errorf("the %s of %s is not idle: %q", process, node, result.Stdout+result.Stderr), err,
			p.Lab.SignalPostgres(ctx, node, process, unix.SIGCONT))
	})
}

// stopInLargeRecord gives each standby more than two segments of one record, and not its end. A message for logical
// decoding stands for any such record, such as the commit of a large migration.
func (p *Play) stopInLargeRecord(ctx context.Context, primary string) error {
	rations := map[string]int{}
	for _, node := range p.others(primary) { // one that cascades gets as much from its upstream
		rations[node] = 2*segmentMB + 6 + p.Rand.IntN(4)
	}
	return p.sendPartOfRecord(ctx, primary, 3*segmentMB, rations)
}

// sendPartOfRecord writes a record of so many MB, and waits until each standby has the MB that it is rationed to.
func (p *Play) sendPartOfRecord(ctx context.Context, primary string, mb int, rations map[string]int) error {
	from, err := p.position(ctx, primary, "select pg_current_wal_lsn()")
	if err != nil {
		return err
	}
	if err := p.Lab.RationWAL(ctx, primary, rations); err != nil {
		return err
	}
	if err := p.inBackground(ctx, primary, message(mb*megabyte)); err != nil {
		return err
	}
	for node, ration := range rations {
		const headers = 15 // percent, at most, with what is sent twice
		if err := p.awaitReceived(ctx, node, from+wal.LSN(ration*megabyte*(100-headers)/100)); err != nil {
			return err
		}
	}
	return nil
}

// message writes one record of so many bytes.
func message(bytes int) string {
	return fmt.Sprintf("select pg_logical_emit_message(true, 'fill', repeat('x', %d))", bytes)
}

// nextSegment has the primary begin a segment, and returns where that begins.
func (p *Play) nextSegment(ctx context.Context, primary string) (wal.LSN, error) {
	at, err := p.position(ctx, primary, "select pg_switch_wal(); select pg_current_wal_insert_lsn()")
	return at - at%(segmentMB*megabyte), err
}

// inBackground begins statements on a node, by its Unix socket. They end with the node's power.
func (p *Play) inBackground(ctx context.Context, node, sql string) error {
	result, err := p.Lab.Exec(ctx, node, lab.ExecOptions{User: "postgres"}, "sh", "-c",
		`"$1" -Xc "$2" </dev/null >/dev/null 2>&1 &`, "sh", p.psql(), sql)
	if err == nil && result.Code != 0 {
		err = fmt.Errorf("starting psql on %s: %s", node, result.Stderr)
	}
	return err
}

func (p *Play) psql() string { return p.Lab.PGBin() + "/psql" }

// position asks a node for one in its WAL.
func (p *Play) position(ctx context.Context, node, sql string) (wal.LSN, error) {
	text, err := p.Lab.SQL(ctx, node, sql)
	if err != nil {
		return 0, err
	}
	return wal.ParseLSN(text)
}

// awaitReceived waits until a standby has flushed its WAL up to a position.
func (p *Play) awaitReceived(ctx context.Context, standby string, goal wal.LSN) error {
	return lab.Await(ctx, cutBound, 20*time.Millisecond, func(ctx context.Context) error {
		at, err := p.position(ctx, standby, "select pg_last_wal_receive_lsn()")
		if err == nil && at < goal {
			err = fmt.Errorf("%s has received WAL up to %s, expected %s", standby, at, goal)
		}
		return err
	})
}

// noteWALEnds writes down where the standbys' WAL ends, and its last whole record that they have replayed.
func (p *Play) noteWALEnds(ctx context.Context, lost string) {
	for _, node := range p.others(lost) {
		ends, err := p.Lab.SQL(ctx, node,
			"select pg_last_wal_receive_lsn() || ', and replayed it up to ' || pg_last_wal_replay_lsn()")
		if err == nil {
			p.note("%s has received WAL up to %s", node, ends)
		}
	}
}

// others are all nodes but one.
func (p *Play) others(node string) []string {
	return slices.DeleteFunc(p.nodes(), func(other string) bool { return other == node })
}

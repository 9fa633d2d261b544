// Package workload keeps a lab's database as busy as one in use, at little cost to the processors: pgbench on dirty
// buffers, a long transaction with many subtransactions, a prepared transaction, an unlogged table, and a report on a
// standby. Each part connects anew whenever it has lost its server.
//
//   - workload.go: start, stop, and who has worked when
//   - parts.go: what each part does; session.go: their connections
//   - check.go: what the database must hold afterwards
package workload

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"pgsqlms/test/lab"
)

// Part is one kind of client.
type Part string

// The parts.
const (
	Pgbench  Part = "pgbench"
	Long     Part = "the long transaction"
	Prepared Part = "the prepared transaction"
	Unlogged Part = "the unlogged table"
	Report   Part = "the report"
)

// Writing are the parts that need the primary, and no standby that answers queries.
var Writing = []Part{Pgbench, Long, Prepared, Unlogged}

// Settings returns those of PostgreSQL that the workload needs.
func Settings() map[string]string { return map[string]string{"max_prepared_transactions": "10"} }

// Workload is all parts at work.
type Workload struct {
	lab     *lab.Lab
	endless bool
	cancel  context.CancelFunc
	parts   sync.WaitGroup

	mu       sync.Mutex
	released bool
	worked   map[Part]time.Time // when the last piece of work began that has succeeded
	failed   map[Part]error     // the last error
	lastID   int64
	prepared []int64 // acknowledged
	unlogged []int64 // the same
	reports  int
	wrong    []string // what reports have seen
}

// scale is pgbench's: 30 MB, which fit into the buffers of any lab.
const scale = "2"

const schema = `drop table if exists lab_long, lab_prepared, lab_unlogged;
	create table lab_long (id bigint);
	create table lab_prepared (id bigint primary key);
	create unlogged table lab_unlogged (id bigint primary key)`

// Start fills the database and starts all parts. With endless, the long transaction lasts until Release, and all nodes
// have a checkpoint within it: a standby that is started from there answers no query before the transaction has ended.
func Start(ctx context.Context, l *lab.Lab, endless bool) (*Workload, error) {
	running, cancel := context.WithCancel(context.WithoutCancel(ctx))
	w := &Workload{lab: l, cancel: cancel, endless: endless, worked: map[Part]time.Time{}, failed: map[Part]error{}}
	if err := w.start(ctx, running); err != nil {
		w.Stop()
		return nil, fmt.Errorf("starting the workload: %w", err)
	}
	return w, nil
}

func (w *Workload) start(ctx, running context.Context) error {
	err := w.onPrimary(ctx, func(s *session) error {
		return errors.Join(s.commitPrepared(ctx, ""), s.exec(ctx, schema))
	})
	if err != nil {
		return err
	}
	w.keep(running, Long, w.long)
	if w.endless {
		if err := errors.Join(w.Await(ctx, time.Time{}, Long), w.checkpoints(ctx)); err != nil {
			return err
		}
	}
	// The server generates the rows: unlike a COPY, that leaves them all in dirty buffers.
	if err := w.lab.RunOnClient(ctx, "pgbench", "--initialize", "--init-steps=dtGp", "--scale", scale,
		w.primary()); err != nil {
		return err
	}
	for part, work := range map[Part]func(context.Context) error{
		Pgbench: w.pgbench, Prepared: w.prepare, Unlogged: w.fillUnlogged, Report: w.report,
	} {
		w.keep(running, part, work)
	}
	return w.Await(ctx, time.Time{}, Pgbench, Long, Prepared, Unlogged, Report)
}

// checkpoints does what checkpoint_timeout does every few minutes: a checkpoint, and then a restartpoint on each
// standby.
func (w *Workload) checkpoints(ctx context.Context) error {
	primary, err := w.lab.Primary(ctx)
	if err != nil {
		return err
	}
	end, err := w.lab.SQL(ctx, primary, "checkpoint; select pg_current_wal_flush_lsn()")
	for _, n := range w.lab.Nodes() {
		if err != nil || n.Name == primary {
			continue
		}
		err = lab.Await(ctx, patience, 50*time.Millisecond, func(ctx context.Context) error {
			done, err := w.lab.SQL(ctx, n.Name, "select pg_last_wal_replay_lsn() >= '"+end+"'")
			if err != nil || done != "t" {
				return errors.Join(fmt.Errorf("%s has not replayed the checkpoint at %s", n.Name, end), err)
			}
			_, err = w.lab.SQL(ctx, n.Name, "checkpoint")
			return err
		})
	}
	return err
}

// keep does a part's work again and again, until ctx ends.
func (w *Workload) keep(ctx context.Context, part Part, work func(context.Context) error) {
	w.parts.Go(func() {
		for ctx.Err() == nil {
			if err := work(ctx); err != nil {
				w.locked(func() { w.failed[part] = err })
				_ = lab.Pause(ctx, time.Second)
			}
		}
	})
}

func (w *Workload) locked(do func()) {
	w.mu.Lock()
	defer w.mu.Unlock()
	do()
}

func (w *Workload) hasWorked(part Part, began time.Time) { w.locked(func() { w.worked[part] = began }) }

func (w *Workload) nextID() (id int64) {
	w.locked(func() { w.lastID++; id = w.lastID })
	return id
}

// patience is how long a part may take to work again on a cluster that is well: its last attempt has to time out first.
const patience = 45 * time.Second

// Await waits until each of some parts has done work that it began after an instant.
func (w *Workload) Await(ctx context.Context, after time.Time, parts ...Part) error {
	return lab.Await(ctx, patience, 100*time.Millisecond, func(context.Context) (err error) {
		w.locked(func() {
			for _, part := range parts {
				if !w.worked[part].After(after) {
					err = errors.Join(err, fmt.Errorf("%s does not work", part), w.failed[part])
				}
			}
		})
		return err
	})
}

// Release ends an endless transaction, and begins no other long one.
func (w *Workload) Release() { w.locked(func() { w.released = true }) }

// Stop ends all parts. The last prepared transaction stays.
func (w *Workload) Stop() {
	w.cancel()
	w.parts.Wait()
}

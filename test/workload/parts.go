package workload

import (
	"context"
	"fmt"
	"slices"
	"time"

	"pgsqlms/test/lab"
)

// pgbench runs ten transactions a second, for a few seconds: it cannot connect anew by itself.
func (w *Workload) pgbench(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, statementTime)
	defer cancel()
	began := time.Now()
	err := w.lab.RunOnClient(ctx, "pgbench", "--no-vacuum", "--client=2", "--rate=10", "--time=3", w.primary())
	if err == nil {
		w.hasWorked(Pgbench, began)
	}
	return err
}

const (
	// subtransactions are more than the 64 that a snapshot holds for one transaction.
	subtransactions = 100
	// longTime is how long such a transaction lasts unless it is endless.
	longTime = 10 * time.Second
)

// long runs one long transaction. Each block with an exception handler is a subtransaction.
func (w *Workload) long(ctx context.Context) error {
	released := func() (is bool) {
		w.locked(func() { is = w.released })
		return is
	}
	if released() {
		<-ctx.Done()
		return nil
	}
	return w.onPrimary(ctx, func(s *session) error {
		sql := fmt.Sprintf(`begin; do $$ begin for i in 1..%d loop
			begin insert into lab_long values (%d); exception when unique_violation then null; end;
		end loop; end $$`, subtransactions, w.nextID())
		for end := time.Now().Add(longTime); !released() && (w.endless || time.Now().Before(end)); sql = "select 1" {
			began := time.Now()
			if err := s.exec(ctx, sql); err != nil {
				return err
			}
			w.hasWorked(Long, began)
			if err := lab.Pause(ctx, 500*time.Millisecond); err != nil {
				return err
			}
		}
		return s.exec(ctx, "commit")
	})
}

// every does a piece of work in one session on the primary, again and again.
func (w *Workload) every(ctx context.Context, part Part, pause time.Duration, piece func(*session) error) error {
	return w.onPrimary(ctx, func(s *session) error {
		for {
			began := time.Now()
			if err := piece(s); err != nil {
				return err
			}
			w.hasWorked(part, began)
			if err := lab.Pause(ctx, pause); err != nil {
				return err
			}
		}
	})
}

// prepare prepares a transaction before it commits the earlier ones, so that there always is one. Its name is the id of
// its row.
func (w *Workload) prepare(ctx context.Context) error {
	return w.every(ctx, Prepared, 2*time.Second, func(s *session) error {
		id := w.nextID()
		if err := s.exec(ctx, fmt.Sprintf("begin; insert into lab_prepared values (%[1]d); prepare transaction '%[1]d'",
			id)); err != nil {
			return err
		}
		w.locked(func() { w.prepared = append(w.prepared, id) })
		return s.commitPrepared(ctx, fmt.Sprint(id))
	})
}

func (w *Workload) fillUnlogged(ctx context.Context) error {
	return w.every(ctx, Unlogged, 500*time.Millisecond, func(s *session) error {
		id := w.nextID()
		err := s.exec(ctx, fmt.Sprintf("insert into lab_unlogged values (%d)", id))
		if err == nil {
			w.locked(func() { w.unlogged = append(w.unlogged, id) })
		}
		return err
	})
}

// notFilledYet are the sums between pgbench's creation of its tables and their rows. A standby that replays its WAL
// shows that state.
var notFilledYet = []string{"", "", "", "0"}

// report adds the balances up on a standby, and keeps its snapshot for a while. That holds up the replay of pgbench's
// WAL.
func (w *Workload) report(ctx context.Context) error {
	return w.on(ctx, conninfo(w.addresses(), "standby"), func(s *session) error {
		began := time.Now()
		sums, err := s.query(ctx, "begin isolation level repeatable read; "+balancesSQL)
		if err != nil {
			return err
		}
		w.locked(func() {
			w.reports++
			if !agree(sums) && !slices.Equal(sums, notFilledYet) {
				w.wrong = append(w.wrong, fmt.Sprintf("a report on %s at %s %s", s.conn.Conn().RemoteAddr(),
					began.UTC().Format(time.TimeOnly), disagreement(sums)))
			}
		})
		w.hasWorked(Report, began)
		return s.exec(ctx, "select pg_sleep(5); commit")
	})
}

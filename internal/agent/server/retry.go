package server

import (
	"context"
	"time"

	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/pg"
)

// listenWait is what a postmaster that runs gets to listen, before it writes its status into
// postmaster.pid. A monitor may come into that moment when somebody restarts it.
const listenWait = 2 * time.Second

// entryWait is how long a start insists on an answer by SQL, where every connection is taken.
const entryWait = RoleTimeout

// retryWhileStarting asks again while PostgreSQL starts up or shuts down, until ctx ends, or does
// not listen yet. At the end it says what it was waiting for.
func (srv *View) retryWhileStarting(ctx context.Context, ask func() error) error {
	return askWhile(ctx, srv.startsUp(), ask)
}

// RetryWhileFull is patiently for who needs an answer: it asks again as well while every
// connection slot is taken. Clients that connect as a superuser take those that are reserved
// for administration, too; in a moment one of them may have come to its end. A monitor does
// not: it has pg_control, and little time.
func (srv *View) RetryWhileFull(ctx context.Context, ask func() error) error {
	starts := srv.startsUp()
	return askWhile(ctx, func(err error) bool { return starts(err) || pg.IsTooManyConnections(err) }, ask)
}

// retryBriefly asks again while PostgreSQL starts up, and for entryWait while it has no connection to spare.
func (srv *View) retryBriefly(ctx context.Context, ask func(context.Context) error) error {
	ctx, cancel := timing.Part(ctx, timing.AnswerShare)
	defer cancel()
	began, starts := time.Now(), srv.startsUp()
	return askWhile(ctx, func(err error) bool {
		return starts(err) || pg.IsTooManyConnections(err) && time.Since(began) < entryWait
	}, func() error { return ask(ctx) })
}

func (srv *View) startsUp() (passes func(error) bool) {
	began := time.Now()
	return func(err error) bool {
		return pg.IsStartingUp(err) && !srv.Replay.isRecorded() ||
			pg.IsRefused(err) && time.Since(began) < listenWait && srv.db.PostmasterStatus() == pg.StatusNone && srv.PostmasterRuns()
	}
}

// askWhile asks again while what became of it passes by itself.
func askWhile(ctx context.Context, passes func(error) bool, ask func() error) error {
	var waiting error // said before the time was up
	err := timing.Poll(ctx, timing.ConnectInterval, func() (bool, error) {
		err := ask()
		if err == nil || !passes(err) {
			return true, err
		}
		if !pg.IsRefused(err) {
			waiting = err
		}
		return false, nil
	})
	if waiting != nil && pg.IsTimeout(err) {
		err = waiting
	}
	return err
}

package server

import (
	"context"
	"time"

	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/pg"
	"pgsqlms/internal/pg/query"
)

// listenTimeout is how long a running postmaster may take to listen and to write its status into postmaster.pid. A
// monitor can hit that moment when somebody restarts PostgreSQL.
const listenTimeout = 2 * time.Second

// freeSlotTimeout is how long a start retries while all connection slots are taken.
const freeSlotTimeout = 3 * time.Second

// retryWhileStarting calls ask, and retries until ctx ends while PostgreSQL starts up, shuts down or does not listen
// yet.
func (v *View) retryWhileStarting(ctx context.Context, ask func() error) error {
	return retryWhile(ctx, v.startupErrors(), ask)
}

// RetryWhileFull calls ask, and retries until ctx ends while PostgreSQL starts up or all its connection slots are
// taken. Clients that connect as a superuser take the reserved slots, too, and one may disconnect at any moment. A
// monitor does not use this: it has little time, and can fall back on pg_control.
func (v *View) RetryWhileFull(ctx context.Context, ask func() error) error {
	isStarting := v.startupErrors()
	return retryWhile(ctx, func(err error) bool { return isStarting(err) || query.IsTooManyConnections(err) }, ask)
}

// retryBriefly calls ask, and retries while PostgreSQL starts up, and for freeSlotTimeout while all its connection
// slots are taken.
func (v *View) retryBriefly(ctx context.Context, ask func(context.Context) error) error {
	ctx, cancel := timing.Part(ctx, timing.AnswerShare)
	defer cancel()
	began, isStarting := time.Now(), v.startupErrors()
	return retryWhile(ctx, func(err error) bool {
		return isStarting(err) || query.IsTooManyConnections(err) && time.Since(began) < freeSlotTimeout
	}, func() error { return ask(ctx) })
}

// startupErrors returns a function that reports whether an error comes from a start that will soon be over. A recorded
// replay is not waited for.
func (v *View) startupErrors() (isTransient func(error) bool) {
	began := time.Now()
	return func(err error) bool {
		return query.IsStartingUp(err) && !v.Replay.IsRecorded() ||
			query.IsRefused(err) && time.Since(began) < listenTimeout && v.DB.PostmasterStatus() == pg.StatusNone &&
				v.PostmasterRuns()
	}
}

// retryWhile calls ask until it succeeds or its error is not transient. On a timeout it returns the last transient
// error, which says more.
func retryWhile(ctx context.Context, isTransient func(error) bool, ask func() error) error {
	var lastTransient error
	err := timing.Poll(ctx, timing.ConnectInterval, func() (bool, error) {
		err := ask()
		if err == nil || !isTransient(err) {
			return true, err
		}
		if !query.IsRefused(err) {
			lastTransient = err
		}
		return false, nil
	})
	if lastTransient != nil && query.IsTimeout(err) {
		err = lastTransient
	}
	return err
}

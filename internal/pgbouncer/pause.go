package pgbouncer

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"

	"pgsqlms/internal/pg/query"
	"pgsqlms/internal/sys/runner"
)

// A pool is resumed on the connection that has paused it. A new one may reach another process. And a user whom
// auth_query checks cannot log in meanwhile, because that needs a connection to PostgreSQL.

const (
	pauseVerb  = "PAUSE"
	resumeVerb = "RESUME"
)

// ErrUntouched means that the pool is unchanged, so there is nothing to resume.
var ErrUntouched = errors.New("the pool is as it was")

// untouched marks an error as ErrUntouched, and keeps its text.
type untouched struct{ error }

func (e untouched) Is(target error) bool { return target == ErrUntouched }
func (e untouched) Unwrap() error        { return e.error }

// Open logs in, and keeps the connection for Pause and Resume. Pools of the same PgBouncer must all be opened before
// the first is paused. Every error matches ErrUntouched.
func (p *Pool) Open(ctx context.Context) error {
	if p.held != nil {
		return nil
	}
	s, err := connect(ctx, p.config)
	if err != nil {
		return untouched{err}
	}
	if err := p.readSettings(ctx, s); err != nil {
		s.close()
		return untouched{err}
	}
	p.held = s
	return nil
}

// Close closes the connection of Open. A pause outlasts it.
func (p *Pool) Close() {
	if p.held != nil {
		p.held.close()
		p.held = nil
	}
}

// Pause waits for the running transactions, and holds back new ones. The pool must be resumed afterwards, unless the
// error is ErrUntouched.
func (p *Pool) Pause(ctx context.Context) error {
	if err := p.Open(ctx); err != nil {
		return err
	}
	state, err := p.state(ctx, p.held)
	if err != nil {
		return untouched{err}
	}
	if state.databasePaused || state.allPaused {
		return untouched{ErrPaused}
	}
	err = p.held.pause(ctx, p.command(pauseVerb))
	if refusal(err) != nil {
		return untouched{query.ServerError(err)}
	}
	return err
}

// InUse returns what has kept Pause waiting: the number of server connections that clients hold, and the pool mode.
func (p *Pool) InUse(ctx context.Context) (connections int, mode string) {
	if p.held == nil {
		return 0, ""
	}
	pools, _ := p.held.ask(ctx, "SHOW POOLS")
	for _, one := range pools {
		if n, err := strconv.Atoi(one["sv_active"]); err == nil && n > 0 && p.covers(one["database"]) {
			connections, mode = connections+n, one["pool_mode"]
		}
	}
	return connections, mode
}

// Resume resumes the pool, and returns nil only when PgBouncer shows it as resumed. It retries until ctx ends. It also
// succeeds for a pool that is not paused, as after a restart of PgBouncer.
func (p *Pool) Resume(ctx context.Context) error {
	defer p.Close()
	var why error
	for {
		err := p.resume(ctx)
		if err == nil {
			return nil
		}
		if why == nil || ctx.Err() == nil { // an attempt that ctx cut short is less informative than the one before
			why = err
		}
		if runner.Pause(ctx, retryWait) != nil {
			return why
		}
	}
}

// resume tries the held connection, and then a new one. The held one stays open, because it may only be slow.
func (p *Pool) resume(ctx context.Context) error {
	if p.held != nil && p.resumeOn(ctx, p.held) == nil {
		return nil
	}
	s, err := connect(ctx, p.config)
	if err != nil {
		return err
	}
	defer s.close()
	if err := p.readSettings(ctx, s); err != nil {
		return err
	}
	return p.resumeOn(ctx, s)
}

var errStillPaused = errors.New("PgBouncer shows it as paused after RESUME")

func (p *Pool) resumeOn(ctx context.Context, s *session) error {
	_, err := s.ask(ctx, p.command(resumeVerb))
	refused := refusal(err)
	if err != nil && refused == nil {
		return err
	}
	state, err := p.state(ctx, s)
	if err != nil {
		return err
	}
	paused := state.databasePaused
	if p.database == "" {
		// Before 1.19 only the text of the error shows it: all errors of the console have the same SQLSTATE.
		paused = state.allPaused ||
			!state.allKnown && refused != nil && !strings.Contains(refused.Message, "not paused")
	}
	switch {
	case paused && refused != nil:
		return query.ServerError(refused)
	case paused:
		return errStillPaused
	case refused == nil || s.paused:
		return nil
	}
	if err := p.checkSingleProcess(ctx, s); err != nil {
		return fmt.Errorf("a process that is not paused has answered: %w", err)
	}
	return nil
}

package survey

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"pgsqlms/internal/pg"
	"pgsqlms/internal/pg/newdata"
	"pgsqlms/internal/sys/runner"
	"pgsqlms/internal/text/console"
)

// Every query of this node's instance reads files: ~/.pgpass and PG_VERSION before a connection, postmaster.pid,
// pg_control, the configuration. On hung storage (a SAN without a path, a dead NFS server) the read blocks in the
// kernel, where neither a deadline nor Ctrl-C reaches it. So this file abandons each query when its time is up.

// LateAnswer is how long a query may overrun its timeout to return its own error: a killed program may keep its output
// open that long (see runner.Run).
const LateAnswer = time.Second

// ErrHangs is wrapped by the error of an abandoned query.
var ErrHangs = errors.New("its storage may hang")

// Hanging tracks the abandoned queries of this command that have not returned yet. While there is one, no other is
// started: it would also use up its timeout, and leave a thread behind. A nil Hanging tracks nothing.
type Hanging struct {
	mu      sync.Mutex
	Waiting int
	why     error

	// BeforeQuestion is called before each query. Tests use it to simulate hung storage.
	BeforeQuestion func()
}

// await counts an abandoned query until back is closed.
func (h *Hanging) await(back <-chan struct{}, why error) {
	if h == nil {
		return
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	h.Waiting++
	h.why = why
	go func() {
		<-back
		h.mu.Lock()
		defer h.mu.Unlock()
		h.Waiting--
	}()
}

// Err returns why no query is started now, or nil if one can be.
func (h *Hanging) Err() error {
	if h == nil {
		return nil
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.Waiting == 0 {
		return nil
	}
	return h.why
}

// Ask runs a query on the instance, for as long as ctx plus LateAnswer allow. If it is abandoned, the error wraps
// ErrHangs.
func Ask[T any](ctx context.Context, i Instance, question func(*pg.Instance) (T, error)) (T, error) {
	return Within(ctx, i.Hanging, i.DataDir, func() (T, error) { return question(i.Instance) })
}

// Within is like Ask for any storage. where names that storage in the error.
func Within[T any](ctx context.Context, h *Hanging, where string, question func() (T, error)) (T, error) {
	var nothing T
	if err := h.Err(); err != nil {
		return nothing, err
	}
	began := time.Now()
	back := make(chan struct{})
	answer, err := runner.Within(ctx, LateAnswer, func() (T, error) {
		defer close(back)
		if h != nil && h.BeforeQuestion != nil {
			h.BeforeQuestion()
		}
		return question()
	})
	if !errors.Is(err, runner.ErrGivenUp) {
		return answer, err
	}
	err = fmt.Errorf("%s: no answer within %s: %w (then the kernel's log says so, and ps shows processes in state D)",
		where, console.Duration(time.Since(began)), ErrHangs)
	h.await(back, err)
	return nothing, err
}

// Look is like Ask for a query that takes no context, and needs only a few system calls.
func Look[T any](ctx context.Context, i Instance, question func(*pg.Instance) (T, error)) (T, error) {
	ctx, cancel := runner.WithTimeout(ctx, InstanceWait)
	defer cancel()
	return Ask(ctx, i, question)
}

// Query is like Ask for a method that takes a context.
func Query[T any](ctx context.Context, i Instance, method func(*pg.Instance, context.Context) (T, error)) (T, error) {
	return Ask(ctx, i, func(of *pg.Instance) (T, error) { return method(of, ctx) })
}

// QueryFor is like Query, with a timeout.
func QueryFor[T any](
	ctx context.Context, wait time.Duration, i Instance, method func(*pg.Instance, context.Context) (T, error),
) (T, error) {
	return Bounded(ctx, wait, func(ctx context.Context) (T, error) { return Query(ctx, i, method) })
}

// QueryAt is like Query for a method that connects to another server.
func QueryAt[T any](
	ctx context.Context, i Instance, method func(*pg.Instance, context.Context, pg.Conninfo) (T, error), c pg.Conninfo,
) (T, error) {
	return Ask(ctx, i, func(of *pg.Instance) (T, error) { return method(of, ctx, c) })
}

// LockRejoin takes the lock of the data.
func (i Instance) LockRejoin() (*newdata.Rejoin, error) {
	return Look(context.Background(), i, func(of *pg.Instance) (*newdata.Rejoin, error) {
		return newdata.Of(of).Lock()
	})
}

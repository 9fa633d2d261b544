package runner

import (
	"context"
	"errors"
	"time"
)

// ErrGivenUp means that a call did not return in time and was abandoned.
var ErrGivenUp = errors.New("it has not come back in time")

// Within runs do, which may block where no deadline can interrupt it: in a system call on hung storage, or waiting for
// a program that cannot even be killed (state D in ps(1)). After ctx has ended, do gets late more time to return; then
// it is abandoned with ErrGivenUp. It may still continue later, so it must share nothing with its caller except its
// result, which is dropped.
func Within[T any](ctx context.Context, late time.Duration, do func() (T, error)) (T, error) {
	type outcome struct {
		result T
		err    error
	}
	done := make(chan outcome, 1)
	go func() {
		result, err := do()
		done <- outcome{result, err}
	}()
	select {
	case o := <-done:
		return o.result, o.err
	case <-ctx.Done():
	}
	select {
	case o := <-done:
		return o.result, o.err
	case <-time.After(late):
	}
	var nothing T
	return nothing, ErrGivenUp
}

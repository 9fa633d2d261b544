// Package maybe holds the result of querying a server, a tool or a file. The value can only be read together with its
// error, so that a timeout is not mistaken for an empty list, a zero or a "no".
package maybe

import "errors"

// ErrNotAsked is the error of a query that was not made.
var ErrNotAsked = errors.New("not asked")

// Result is the answer to a query, or the reason why there is none. The zero value means that the query was not made.
type Result[T any] struct {
	value    T
	answered bool
	err      error
}

// Of wraps the results of a call. A value that comes with an error is dropped.
func Of[T any](value T, err error) Result[T] {
	if err != nil {
		return Failed[T](err)
	}
	return Answered(value)
}

// Answered returns a successful Result.
func Answered[T any](value T) Result[T] { return Result[T]{value: value, answered: true} }

// Failed returns the Result of a query that timed out, was refused, or whose answer could not be parsed.
func Failed[T any](err error) Result[T] { return Result[T]{err: err} }

// Get returns the answer, or the reason why there is none.
func (r Result[T]) Get() (T, error) {
	if !r.answered && r.err == nil {
		return r.value, ErrNotAsked
	}
	return r.value, r.err
}

// Failure returns the error of a failed query, or nil if it succeeded or was not made.
func (r Result[T]) Failure() error { return Failure(r.err) }

// Failure returns err, or nil if err only says that no query was made.
func Failure(err error) error {
	if errors.Is(err, ErrNotAsked) {
		return nil
	}
	return err
}

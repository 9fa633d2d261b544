package parallel

import (
	"sync"
)

// Beside does something while something else is asked, and gives the answer. Each
// question to the cluster is a process, and the clients wait for all of them.
func Beside(also func(), ask func() error) error {
	var running sync.WaitGroup
	running.Go(also)
	defer running.Wait()
	return ask()
}

// Each runs do for all names side by side and returns one of the errors.
func Each[T any](names []T, do func(T) error) error {
	errs := make(chan error, len(names))
	for _, name := range names {
		go func() { errs <- do(name) }()
	}
	var first error
	for range names {
		if err := <-errs; err != nil && first == nil {
			first = err
		}
	}
	return first
}

package parallel

import (
	"sync"
)

// Both runs side and main concurrently, waits for both, and returns the error of main.
func Both(side func(), main func() error) error {
	var running sync.WaitGroup
	running.Go(side)
	defer running.Wait()
	return main()
}

// Each runs do for all items concurrently, waits for all, and returns the first error.
func Each[T any](items []T, do func(T) error) error {
	errs := make(chan error, len(items))
	for _, item := range items {
		go func() { errs <- do(item) }()
	}
	var first error
	for range items {
		if err := <-errs; err != nil && first == nil {
			first = err
		}
	}
	return first
}

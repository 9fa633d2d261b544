package httpserver

import (
	"io"
	"os"
	"path/filepath"
	"sync"
	"time"

	"pgsqlms/internal/sys/runner"
)

// Cache shares the result of a probe among concurrent callers, so that only one of them queries Pacemaker or
// PostgreSQL. With a directory it is shared among processes, too.
type Cache struct {
	Dir   string        // writable only by this user and root; empty to cache in this process only
	Name  string        // of the file
	Fresh time.Duration // a result is reused up to this age, and up to twice this age while a probe runs
	Wait  time.Duration // for a probe; after that the last result is returned, which carries its own time
	First time.Duration // replaces Wait if there is no valid last result

	probes sync.WaitGroup
	lock   sync.Mutex // held by the caller that probes, if there is no directory
	mu     sync.Mutex
	kept   []byte
	at     time.Time
}

// maxSnapshot limits the size of an encoded result, in bytes.
const maxSnapshot = 16 << 20

// pollInterval is how often a caller checks for the result of another one's probe.
const pollInterval = 5 * time.Millisecond

// Get returns the cached result, or a new one that look makes from the last. It is empty if there is none yet and look
// takes too long.
func (s *Cache) Get(look func(last []byte) []byte) []byte {
	wait := s.Wait
	if _, age := s.read(); age >= databaseValidity {
		wait = max(wait, s.First)
	}
	late := time.After(wait)
	for {
		last, age := s.read()
		if age < s.Fresh {
			return last
		}
		unlock, err := s.tryLock()
		switch {
		case err != nil: // nothing can be cached, and the answer matters more than its cost
			return look(last)
		case unlock != nil:
			return s.refresh(unlock, look, late)
		case age < 2*s.Fresh:
			return last
		}
		select {
		case <-late:
			return last
		case <-time.After(pollInterval):
		}
	}
}

// refresh runs the probe. If it takes too long for this caller, it continues for the next ones.
func (s *Cache) refresh(unlock func(), look func([]byte) []byte, late <-chan time.Time) []byte {
	found := make(chan []byte, 1)
	last, age := s.read()
	s.probes.Go(func() {
		defer unlock()
		if age < s.Fresh { // another caller has just refreshed it
			found <- last
			return
		}
		text := look(last)
		s.write(text)
		found <- text
	})
	select {
	case text := <-found:
		return text
	case <-late:
		return last
	}
}

// Finish waits for a running probe.
func (s *Cache) Finish() { s.probes.Wait() }

// tooOld is the age of a missing result, and of one from the future after the clock was set back.
const tooOld = time.Duration(1<<63 - 1)

func ageOf(at time.Time) time.Duration {
	if age := time.Since(at); age >= 0 {
		return age
	}
	return tooOld
}

func (s *Cache) read() ([]byte, time.Duration) {
	if s.Dir == "" {
		s.mu.Lock()
		defer s.mu.Unlock()
		return s.kept, ageOf(s.at)
	}
	f, err := runner.OpenOwn(s.path(), os.O_RDONLY)
	if err != nil {
		return nil, tooOld
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil {
		return nil, tooOld
	}
	text, err := io.ReadAll(io.LimitReader(f, maxSnapshot))
	if err != nil {
		return nil, tooOld
	}
	return text, ageOf(info.ModTime())
}

// write stores a result. If that fails, the next caller probes again.
func (s *Cache) write(text []byte) {
	if s.Dir == "" {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.kept, s.at = text, time.Now()
		return
	}
	_ = runner.ReplaceFile(s.path(), text)
}

func (s *Cache) path() string { return filepath.Join(s.Dir, s.Name) }

// tryLock takes the lock for probing. unlock is nil if another caller has it. The lock ends with its process.
func (s *Cache) tryLock() (unlock func(), err error) {
	if s.Dir == "" {
		if !s.lock.TryLock() {
			return nil, nil
		}
		return s.lock.Unlock, nil
	}
	f, err := runner.OpenOwn(s.path()+".lock", os.O_RDWR|os.O_CREATE)
	if err != nil {
		return nil, err
	}
	if err := runner.TryLockFile(f); err != nil {
		f.Close()
		return nil, nil // another process has it
	}
	return func() { f.Close() }, nil
}

package httpserver

import (
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// caches returns a cache in memory and one in files.
func caches(t *testing.T) map[string]*Cache {
	return map[string]*Cache{
		"memory": {Fresh: time.Hour, Wait: time.Minute},
		"files":  {Dir: t.TempDir(), Name: "a", Fresh: time.Hour, Wait: time.Minute},
	}
}

// Only one of many concurrent callers probes.
func TestOneLooksForMany(t *testing.T) {
	for name, s := range caches(t) {
		var times atomic.Int32
		var all sync.WaitGroup
		for range 50 {
			all.Go(func() {
				got := s.Get(func([]byte) []byte {
					times.Add(1)
					time.Sleep(20 * time.Millisecond)
					return []byte("found")
				})
				if string(got) != "found" {
					t.Errorf("%s: found %q", name, got)
				}
			})
		}
		all.Wait()
		require.EqualValues(t, 1, times.Load(), name)
	}
}

func TestOldLooks(t *testing.T) {
	for name, s := range caches(t) {
		next := func(last []byte) []byte { return append(last, 'x') }
		get := func() string { return string(s.Get(next)) }
		require.Equal(t, "x", get(), name)
		require.Equal(t, "x", get(), name)
		s.Fresh = 0
		require.Equal(t, "xx", get(), "%s: the one before is known", name)

		s.Finish() // Get returns before the probe gives up its lock
		unlock, err := s.tryLock()
		require.NoError(t, err)
		require.NotNil(t, unlock)
		again, err := s.tryLock()
		require.NoError(t, err)
		require.Nil(t, again, "%s: one looks at a time", name)
		s.Wait = 20 * time.Millisecond
		require.Equal(t, "xx", get(), "%s: the one that looks hangs", name)
		unlock()
	}
}

// The result of a probe that was too slow for its caller is there for the next one.
func TestSlowLooks(t *testing.T) {
	for name, s := range caches(t) {
		s.Wait = time.Millisecond
		comes := make(chan struct{})
		slow := func([]byte) []byte { <-comes; return []byte("late") }
		require.Empty(t, s.Get(slow), name)
		close(comes)
		s.Finish()
		require.Equal(t, "late", string(s.Get(slow)), name)
	}
}

// The first request waits longer: without any result it would deny that a healthy primary is one.
func TestFirstLook(t *testing.T) {
	for name, s := range caches(t) {
		s.Wait, s.First = time.Nanosecond, time.Minute
		slow := func([]byte) []byte { time.Sleep(10 * time.Millisecond); return []byte("found") }
		require.Equal(t, "found", string(s.Get(slow)), name)
	}
}

// A result from the future, after the clock was set back, may be of any age.
func TestLookFromTheFuture(t *testing.T) {
	s := &Cache{Dir: t.TempDir(), Name: "a", Fresh: time.Hour, Wait: time.Minute}
	s.write([]byte("old"))
	later := time.Now().Add(time.Minute)
	require.NoError(t, os.Chtimes(filepath.Join(s.Dir, s.Name), later, later))
	require.Equal(t, "new", string(s.Get(func([]byte) []byte { return []byte("new") })))
}

// A planted link is not followed, and the request is still answered.
func TestStrangersFiles(t *testing.T) {
	look := func([]byte) []byte { return []byte("true") }
	for _, name := range []string{"a", "a.lock"} {
		s := &Cache{Dir: t.TempDir(), Name: "a", Fresh: time.Hour, Wait: time.Minute}
		elsewhere := filepath.Join(t.TempDir(), "elsewhere")
		require.NoError(t, os.WriteFile(elsewhere, []byte("false"), 0o600))
		require.NoError(t, os.Symlink(elsewhere, filepath.Join(s.Dir, name)))
		require.Equal(t, "true", string(s.Get(look)), name)
		text, err := os.ReadFile(elsewhere)
		require.NoError(t, err)
		require.Equal(t, "false", string(text), name)
	}
	s := &Cache{Dir: "/nowhere", Name: "a", Fresh: time.Hour, Wait: time.Minute}
	require.Equal(t, "true", string(s.Get(look)))
}

//go:build realpg

package pg

import (
	"context"
	"fmt"
	"os"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/pg/pgtest"
)

// synchronousPair returns a primary whose commits wait for its standby, which streams.
func synchronousPair(t *testing.T) (primary, standby *server) {
	t.Helper()
	primary = newPrimary(t)
	primary.start()
	primary.write()
	standby = newStandby(t, primary, "b")
	standby.start()
	primary.waitStreaming("b")
	primary.configure("synchronous_standby_names = 'b'")
	require.NoError(t, primary.Reload(t.Context()))
	primary.wait("commits wait for b", func() bool {
		return primary.sql("SELECT sync_state FROM pg_stat_replication") == "sync"
	})
	return primary, standby
}

// commits reports whether a commit is acknowledged within that time. The commit is awaited in any case.
func (s *server) commits(within time.Duration) bool {
	s.t.Helper()
	c := s.open()
	defer c.Close()
	ctx, cancel := context.WithTimeout(s.t.Context(), within)
	defer cancel()
	_, err := c.Query(ctx, "INSERT INTO public.t VALUES (1)")
	return err == nil
}

// A halted WAL receiver acknowledges nothing, even when it is continued and exits; the next one does.
func TestRealHaltedReceiverConfirmsNothing(t *testing.T) {
	primary, standby := synchronousPair(t)
	require.True(t, primary.commits(pgtest.Patience))

	halted, err := standby.HaltReceiver(t.Context())
	require.NoError(t, err)
	require.True(t, halted)
	before, err := standby.WALPosition(t.Context())
	require.NoError(t, err, "the instance answers all the same")
	assert.False(t, primary.commits(300*time.Millisecond))
	after, err := standby.WALPosition(t.Context())
	require.NoError(t, err)
	assert.Equal(t, before.End, after.End)

	// The receiver wakes up while nobody can start another one: it ends, and has taken nothing in.
	startup, receiver := standby.titled("startup"), standby.titled("walreceiver")
	require.NotContains(t, []int{startup, receiver}, 0)
	signal(t, startup, syscall.SIGSTOP)
	signal(t, receiver, syscall.SIGCONT)
	standby.wait("the receiver ends", func() bool { return standby.titled("walreceiver") == 0 })
	after, err = standby.WALPosition(t.Context())
	require.NoError(t, err)
	assert.Equal(t, before.End, after.End)

	began := time.Now()
	require.NoError(t, standby.ResumeReceiver())
	require.True(t, primary.commits(pgtest.Patience))
	t.Logf("confirms again after %s", time.Since(began))
}

// Without a receiver none is started either, until a promotion.
func TestRealHaltedWithoutAReceiver(t *testing.T) {
	primary, standby := synchronousPair(t)
	primary.stop(Fast)
	standby.wait("the receiver ends", func() bool { return standby.titled("walreceiver") == 0 })
	halted, err := standby.HaltReceiver(t.Context())
	require.NoError(t, err)
	require.True(t, halted)
	primary.start()
	assert.False(t, primary.commits(500*time.Millisecond))

	began := time.Now()
	require.NoError(t, standby.Promote(t.Context()))
	standby.wait("the order is there", func() bool {
		ordered, err := standby.PromotionSignalled()
		return err == nil && ordered
	})
	require.NoError(t, standby.ResumeReceiver())
	standby.wait("it is a primary", func() bool { return !standby.status().InRecovery })
	t.Logf("promoted after %s", time.Since(began))
	assert.Empty(t, primary.sql("SELECT 1 FROM pg_stat_replication"))
}

// A receiver under continuous load can be halted too.
func TestRealHaltUnderLoad(t *testing.T) {
	primary, standby := synchronousPair(t)
	ctx, cancel := context.WithTimeout(t.Context(), pgtest.Patience)
	defer cancel()
	writers := make(chan struct{})
	for range 3 {
		c := primary.open()
		go func() {
			defer func() { writers <- struct{}{} }()
			for ctx.Err() == nil {
				_, _ = c.Query(ctx, "INSERT INTO public.t SELECT generate_series(1, 20000)")
			}
		}()
	}
	for range 10 {
		began := time.Now()
		halted, err := standby.HaltReceiver(t.Context())
		t.Logf("halted after %s", time.Since(began))
		require.NoError(t, err)
		require.True(t, halted)
		first, err := standby.WALPosition(t.Context())
		require.NoError(t, err)
		time.Sleep(20 * time.Millisecond)
		second, err := standby.WALPosition(t.Context())
		require.NoError(t, err)
		require.Equal(t, first.End, second.End)
		require.NoError(t, standby.ResumeReceiver())
		standby.wait("it streams again", func() bool {
			return standby.status().Streams()
		})
	}
	cancel()
	for range 3 {
		<-writers
	}
}

// titled returns the child of the postmaster whose title begins with that word, or 0.
func (s *server) titled(word string) int {
	for _, pid := range s.processes().Children {
		if title, _ := os.ReadFile(fmt.Sprintf("/proc/%d/cmdline", pid)); strings.HasPrefix(string(title),
			"postgres: "+word) {
			return pid
		}
	}
	return 0
}

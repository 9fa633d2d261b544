//go:build realpg

package pg

import (
	"context"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// receiver returns the WAL receiver's process; "" while none runs.
func (s *server) receiver() string {
	s.t.Helper()
	return s.sql("SELECT pid FROM pg_stat_activity WHERE backend_type = 'walreceiver'")
}

func TestRealRestartReceiver(t *testing.T) {
	primary := newPrimary(t).start()
	standby := newStandby(t, primary, "b").start()
	primary.waitStreaming("b")
	restart := func() {
		before := standby.receiver()
		require.NotEmpty(t, before)
		restarted, err := standby.RestartReceiver(t.Context())
		require.NoError(t, err)
		require.True(t, restarted)
		standby.wait("another receiver", func() bool { now := standby.receiver(); return now != "" && now != before })
	}
	restart()
	primary.write()
	primary.waitStreaming("b")

	// One that waits for a server which does not answer is no different.
	signal(t, primary.processes().Postmaster, syscall.SIGSTOP)
	restart()
	standby.wait("it waits to connect", func() bool {
		return standby.sql("SELECT count(*) FROM pg_stat_activity WHERE backend_type = 'walreceiver' AND wait_event "+
			"ILIKE 'LibPQWalReceiverConnect'") == "1"
	})
	require.Nil(t, standby.status().Receiver, "the trap is not there, this test proves nothing")
	restart()
	signal(t, primary.processes().Postmaster, syscall.SIGCONT)
	primary.write()
	primary.waitStreaming("b")

	restarted, err := primary.RestartReceiver(t.Context())
	require.NoError(t, err)
	require.False(t, restarted)
	restarted, err = newPrimary(t).RestartReceiver(t.Context())
	require.NoError(t, err)
	require.False(t, restarted, "no server runs")
}

// Neither a mere listener nor the old primary counts as a new primary.
func TestRealAwaitPrimary(t *testing.T) {
	since(t, 13, reloadRedirects)
	primary := newPrimary(t).start()
	standby := newStandby(t, primary, "b")
	standby.configure("recovery_target_timeline = 'current'") // or it may be on the new timeline before it is asked
	standby.start()
	other := newStandby(t, primary, "c").start()
	primary.waitStreaming("b")
	primary.waitStreaming("c")
	there := func(wait time.Duration) bool {
		ctx, cancel := context.WithTimeout(t.Context(), wait)
		defer cancel()
		_, found, err := standby.AwaitPrimary(ctx, "")
		require.NoError(t, err)
		return found
	}
	require.False(t, there(500*time.Millisecond), "it is on the timeline that there is")
	primary.stop(Fast)
	require.False(t, there(500*time.Millisecond), "nobody listens")

	standby.follow(other, "b")
	require.NoError(t, standby.Reload(t.Context()))
	standby.wait("it asks the other one", func() bool {
		return strings.Contains(standby.sql("SELECT current_setting('primary_conninfo')"), other.file("socket"))
	})
	require.False(t, there(500*time.Millisecond), "it is a standby")
	require.NoError(t, other.Promote(t.Context()))
	standby.waitLogged("fetching timeline history file for timeline 2")
	require.True(t, there(time.Minute))
}

// The standby's WAL receiver stays halted as long as this waits, and commits wait for it.
func TestRealAwaitPrimaryFindsOneThatLacksTheSlot(t *testing.T) {
	since(t, 13, reloadRedirects)
	primary := newPrimary(t).start()
	standby := newStandby(t, primary, "b").start()
	other := newStandby(t, primary, "c").start()
	primary.waitStreaming("b")
	primary.waitStreaming("c")
	primary.stop(Fast)
	standby.stop(Fast)
	require.NoError(t, other.Promote(t.Context()))
	standby.follow(other, "b")
	standby.configure("recovery_target_timeline = 'current'")
	standby.configure("primary_slot_name = 'missing'")
	standby.start()

	ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
	defer cancel()
	up, found, err := standby.AwaitPrimary(ctx, "")
	require.NoError(t, err)
	require.True(t, found)
	require.True(t, up.LacksSlot(), up.Refusal)
}

func TestRealIsPrimaryAtAnswersWhileAStandbyStreams(t *testing.T) {
	primary := newPrimary(t).start()
	standby := newStandby(t, primary, "b").start()
	primary.waitStreaming("b")
	system := primary.sql("SELECT system_identifier FROM pg_control_system()")
	conninfo, err := standby.ConfiguredConninfo(t.Context())
	require.NoError(t, err)
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	require.False(t, standby.IsPrimaryAt(ctx, conninfo.At(standby.file("socket")), system))
	require.True(t, standby.IsPrimaryAt(ctx, conninfo, system))
	require.False(t, standby.IsPrimaryAt(ctx, conninfo, "1"), "another system")
}

//go:build realpg

package standby_test

import (
	"os"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pgsqlms/internal/agent/agenttest"
	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/agent/vote/hold"
	"pgsqlms/internal/ocf"
	"pgsqlms/internal/pg"
	"pgsqlms/internal/pg/query"
)

// A standby and a replica outside the cluster have connected to the old primary before the address left it.
func TestRealConnectionsToTheOldPrimaryAreEnded(t *testing.T) {
	old := agenttest.RealAgent(t, "")
	old.Down(t, pg.Fast)
	primary, standby, outsider := old.Copied(t), old.Copied(t), old.Copied(t)
	require.NoError(t, old.Server.StartStandby(t.Context()))
	require.NoError(t, primary.Server.StartStandby(t.Context()))
	primary.Promoted(t)

	address := filepath.Join(old.Conf.Host, "address")
	require.NoError(t, os.Symlink(old.Conf.Host, address))
	for name, i := range map[string]agenttest.RealInstance{"c": standby, "barman": outsider} {
		i.Configure(t, "primary_conninfo = 'host="+address+" port=5432 user=postgres application_name="+name+
			"'\nwal_retrieve_retry_interval = '100ms'\n")
		require.NoError(t, i.Server.StartStandby(t.Context()))
	}
	sender := func(of agenttest.RealInstance, name string) string {
		return of.SQL(t,
			"SELECT pid FROM pg_stat_replication WHERE state = 'streaming' AND application_name = '"+name+"'")
	}
	// A walsender keeps its PID, but not its state, while it changes to a new timeline.
	connected := func() string {
		return primary.SQL(t, "SELECT pid FROM pg_stat_replication WHERE application_name = 'c'")
	}
	await := func(what string, is func() bool) {
		require.Eventually(t, is, time.Minute, timing.ConnectInterval, what)
	}
	stays := func(why, pid string) {
		for began := time.Now(); time.Since(began) < 500*time.Millisecond; {
			require.Equal(t, pid, connected(), why)
		}
	}
	monitor := func(i agenttest.RealInstance, afterSwitchover bool) {
		i.Req.Request = agenttest.RecurringMonitor()
		if afterSwitchover {
			i.Req.Notify = ocf.Notification{
				Active: []string{"a", "b", "c"}, Promoted: []string{"b"}, Demote: []string{"b"}, Promote: []string{"a"},
			}
			require.NoError(t, i.Standby.AfterPromote(t.Context()))
			i.Next()
		}
		status, err := i.Server.Status(t.Context())
		require.NoError(t, err)
		_, err = i.Standby.Monitor(t.Context(), status)
		require.NoError(t, err)
	}
	await("both stream from the old primary", func() bool {
		return sender(old, "c") != "" && sender(old, "barman") != ""
	})
	toStandby, toOutsider := sender(old, "c"), sender(old, "barman")
	monitor(old, false)
	require.Equal(t, toStandby, sender(old, "c"), "without a switchover a cascade is the administrator's")
	monitor(old, true)
	await("the walsender is ended, and the standby comes again", func() bool {
		now := sender(old, "c")
		return now != "" && now != toStandby
	})
	require.Equal(t, toOutsider, sender(old, "barman"))

	await("it streams", func() bool { s, err := standby.Server.Status(t.Context()); return err == nil && s.Streams() })
	require.NoError(t, os.Symlink(primary.Conf.Host, address+".new"))
	require.NoError(t, os.Rename(address+".new", address))
	require.NoError(t, standby.Receiver.Write(hold.Marker{Since: time.Now()}))
	monitor(standby, true)
	stays("it has voted since", "")
	standby.Receiver.File().Remove()
	monitor(standby, true)
	await("it streams from the new primary", func() bool { return sender(primary, "c") != "" })
	require.Zero(t, standby.Remembered().Switched, "the primary is asked once")

	await("on its timeline", func() bool {
		s, err := standby.Server.Status(t.Context())
		return err == nil && s.Streams() && s.Receiver.Timeline == 2
	})
	toStandby = connected()
	require.NotEmpty(t, toStandby)
	monitor(standby, true)
	stays("who follows is left alone", toStandby)
}

func TestRealStandbyVotesInTheMonitorThatEndsItsDeadConnection(t *testing.T) {
	b := agenttest.RealAgent(t, "")
	a, cluster, _ := agenttest.MonitoredWith(t, "a", "serial=5 timeline=1 node=b sync=b:1:a", map[string]string{})
	cluster.PromotedNodes, a.DB = nil, lostSender{b.DB, "", syscall.EHOSTUNREACH, new(bool)}
	a.UseRunDir(t.TempDir())
	a.Wire()
	a.Standby.AfterStop()
	before := query.Status{InRecovery: true, Receiver: &query.Receiver{Status: "streaming", Timeline: 1}}
	require.Eventually(t, func() bool { // a busy machine may answer too late for one monitor
		without, _ := a.Standby.StreamsWithoutPrimary(t.Context(), before)
		return without
	}, 20*time.Second, timing.PollInterval)
}

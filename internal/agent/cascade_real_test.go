//go:build realpg

package agent

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/agent/vote/hold"
	"pgsqlms/internal/ocf"
	"pgsqlms/internal/pg"
)

// A standby and a replica outside the cluster have connected to the old primary before the address left it.
func TestRealConnectionsToTheOldPrimaryAreEnded(t *testing.T) {
	old := realInstance{realAgent(t, "")}
	old.down(t, pg.Fast)
	primary, standby, outsider := old.copied(t), old.copied(t), old.copied(t)
	require.NoError(t, old.server.StartStandby(t.Context()))
	require.NoError(t, primary.server.StartStandby(t.Context()))
	primary.promoted(t)

	address := filepath.Join(old.conf.Host, "address")
	require.NoError(t, os.Symlink(old.conf.Host, address))
	for name, i := range map[string]realInstance{"c": standby, "barman": outsider} {
		i.configure(t, "primary_conninfo = 'host="+address+" port=5432 user=postgres application_name="+name+"'\nwal_retrieve_retry_interval = '100ms'\n")
		require.NoError(t, i.server.StartStandby(t.Context()))
	}
	sender := func(of realInstance, name string) string {
		return of.sql(t, "SELECT pid FROM pg_stat_replication WHERE state = 'streaming' AND application_name = '"+name+"'")
	}
	await := func(what string, is func() bool) {
		require.Eventually(t, is, time.Minute, timing.ConnectInterval, what)
	}
	stays := func(why, pid string) {
		for began := time.Now(); time.Since(began) < 500*time.Millisecond; {
			require.Equal(t, pid, sender(primary, "c"), why)
		}
	}
	monitor := func(i realInstance, afterSwitchover bool) {
		i.req.Request = recurringMonitor()
		if afterSwitchover {
			i.req.Notify = ocf.Notification{Active: []string{"a", "b", "c"}, Promoted: []string{"b"}, Demote: []string{"b"}, Promote: []string{"a"}}
			require.NoError(t, i.standby.AfterPromote(t.Context()))
			i.next()
		}
		status, err := i.server.Status(t.Context())
		require.NoError(t, err)
		_, err = i.standby.Monitor(t.Context(), status)
		require.NoError(t, err)
	}
	await("both stream from the old primary", func() bool { return sender(old, "c") != "" && sender(old, "barman") != "" })
	toStandby, toOutsider := sender(old, "c"), sender(old, "barman")
	monitor(old, false)
	require.Equal(t, toStandby, sender(old, "c"), "without a switchover a cascade is the administrator's")
	monitor(old, true)
	await("the walsender is ended, and the standby comes again", func() bool { now := sender(old, "c"); return now != "" && now != toStandby })
	require.Equal(t, toOutsider, sender(old, "barman"))

	await("it streams", func() bool { s, err := standby.server.Status(t.Context()); return err == nil && s.Streams() })
	require.NoError(t, os.Symlink(primary.conf.Host, address+".new"))
	require.NoError(t, os.Rename(address+".new", address))
	require.NoError(t, standby.receiver.Note(hold.HaltedReceiver{Given: time.Now()}))
	monitor(standby, true)
	stays("it has voted since", "")
	standby.receiver.File().Remove()
	monitor(standby, true)
	await("it streams from the new primary", func() bool { return sender(primary, "c") != "" })
	require.Zero(t, standby.remembered().Switched, "the primary is asked once")

	await("on its timeline", func() bool {
		s, err := standby.server.Status(t.Context())
		return err == nil && s.Streams() && s.Receiver.Timeline == 2
	})
	toStandby = sender(primary, "c")
	monitor(standby, true)
	stays("who follows is left alone", toStandby)
}

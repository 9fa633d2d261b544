//go:build realpg

package pg

import (
	"context"
	"io"
	"net"
	"os"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// After a failover the first host of a list may be the lost one.
func TestRealSilentHostLeavesTimeForTheNext(t *testing.T) {
	primary := newPrimary(t).start()
	standby := newStandby(t, primary, "b").start()
	sockets := primary.file("socket")
	silent, err := net.Listen("unix", sockets+"/.s.PGSQL.77")
	require.NoError(t, err)
	defer silent.Close()
	require.NoError(t, os.Chmod(silent.Addr().String(), 0o777))
	standby.asks("host=" + sockets + "," + sockets + " port=77,5432")
	ctx, cancel := context.WithTimeout(t.Context(), 6*time.Second)
	defer cancel()
	u, err := standby.AskPrimary(ctx)
	require.NoError(t, err)
	require.True(t, u.LetsStream())
}

// A host that refuses ends the search: a node that is in its own list and refuses itself never reaches the primary.
func TestRealHostThatRefusesEndsTheList(t *testing.T) {
	primary := newPrimary(t).start()
	standby := newStandby(t, primary, "b")
	standby.plant("pg_hba.conf", "local all all peer\nlocal replication all reject\n")
	standby.start()
	standby.asks("host=" + standby.file("socket") + "," + primary.file("socket"))
	require.Contains(t, standby.askPrimary().Refusal, "pg_hba.conf")
}

// Data from another standby, sent to a receiver that is looking for the primary, is no sign that an old primary is
// alive.
func TestRealSenderInAListIsAStandby(t *testing.T) {
	_, s := family(t, "a", "b")
	s[0].asks("host=" + s[1].file("socket") + " target_session_attrs=read-write")
	standby, err := s[0].SenderIsStandby(t.Context(), s[1].file("socket")+"/.s.PGSQL.5432")
	require.NoError(t, err)
	require.True(t, standby)
}

// The list may name the lost primary first, and an old primary that still runs is no standby.
func TestRealOnlyTheSenderInAListIsAsked(t *testing.T) {
	primary, s := family(t, "a", "b")
	first, second := primary.file("socket"), s[1].file("socket")
	silent, err := net.ListenUnix("unix", &net.UnixAddr{Name: first + "/.s.PGSQL.77"})
	require.NoError(t, err)
	defer silent.Close()
	require.NoError(t, os.Chmod(silent.Addr().String(), 0o777))
	// without a reload, so that the WAL receiver does not connect
	s[0].configure("primary_conninfo = 'host=" + first + "," + second + "," + first + " port=77,5432,5432'")
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	for sockets, want := range map[string]bool{first: false, second: true} {
		standby, err := s[0].SenderIsStandby(ctx, sockets+"/.s.PGSQL.5432")
		require.NoError(t, err)
		require.Equal(t, want, standby, sockets)
	}

	last, err := net.Dial("unix", silent.Addr().String())
	require.NoError(t, err)
	require.NoError(t, last.Close())
	accepted, err := silent.Accept()
	require.NoError(t, err)
	defer accepted.Close()
	received, err := io.ReadAll(accepted)
	require.NoError(t, err)
	require.Empty(t, received, "the test's own connection is the first one")
}

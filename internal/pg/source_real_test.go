//go:build realpg

package pg

import (
	"context"
	"fmt"
	"os"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pgsqlms/internal/pg/conninfo"
	"pgsqlms/internal/pg/datadir"
	"pgsqlms/internal/pg/query"
	"pgsqlms/internal/pg/remote"
)

// Only a missing or invalid file counts as damage, not a failure to read it.
func TestRealRejoinKnowsDamage(t *testing.T) {
	s := newPrimary(t)
	control := s.data("global/pg_control")
	text, err := os.ReadFile(control)
	require.NoError(t, err)
	broken := append([]byte{}, text...)
	broken[100] ^= 0xff
	ask := func() error { _, err := s.RejoinControl(t.Context()); return err }
	for name, content := range map[string][]byte{"checksum": broken, "short": text[:100], "empty": nil} {
		require.NoError(t, os.WriteFile(control, content, 0o600))
		require.ErrorIs(t, ask(), datadir.ErrDamaged, name)
	}
	require.NoError(t, os.Remove(control))
	require.ErrorIs(t, ask(), datadir.ErrDamaged)
	require.NoError(t, os.WriteFile(control, text, 0o600)) // root's
	require.NoError(t, os.Chmod(control, 0o600))
	err = ask()
	require.Error(t, err)
	require.NotErrorIs(t, err, datadir.ErrDamaged)
	s.own(control)
	require.NoError(t, ask())
	ended, cancel := context.WithCancel(t.Context())
	cancel()
	_, err = s.RejoinControl(ended)
	require.NotErrorIs(t, err, datadir.ErrDamaged)

	require.NoError(t, os.Chown(s.data("PG_VERSION"), 0, 0))
	require.NoError(t, os.Chmod(s.data("PG_VERSION"), 0o600))
	_, err = s.RejoinVersion()
	require.Error(t, err)
	require.NotErrorIs(t, err, datadir.ErrDamaged)
	require.NoError(t, os.Remove(s.data("PG_VERSION")))
	_, err = s.RejoinVersion()
	require.ErrorIs(t, err, datadir.ErrDamaged)
}

// A role that may not see slots may have all that pg_rewind needs.
func TestRealRewindSourceWithoutSlots(t *testing.T) {
	primary := newPrimary(t)
	primary.plant("pg_hba.conf", "local all postgres peer\nlocal all rep trust\n")
	primary.start()
	primary.sql("CREATE ROLE rep LOGIN; REVOKE SELECT ON pg_catalog.pg_replication_slots FROM PUBLIC")
	from := conninfo.New(map[string]string{
		"host": primary.file("socket"), "port": fmt.Sprint(serverPort), "user": "rep",
	})
	source, err := primary.AskRewindSource(t.Context(), from)
	require.NoError(t, err)
	require.True(t, source.FullPageWrites && source.CheckpointedOnTimeline())
	require.True(t, query.IsNoPrivilege(source.SlotsErr), "%v", source.SlotsErr)
	require.Empty(t, source.Slots)
}

// TryBackup checks what pg_basebackup needs from the primary, and releases it again.
func TestRealTryBackup(t *testing.T) {
	primary := newPrimary(t)
	primary.configure("max_wal_senders = 2", "max_replication_slots = 1")
	primary.start()
	from := primary.conninfoTo(primary)
	for range 20 { // each as if it were the first
		require.NoError(t, primary.TryBackup(t.Context(), from))
	}
	require.Equal(t, "0", primary.sql("SELECT count(*) FROM pg_catalog.pg_replication_slots"))
	taken, err := primary.ConnectReplication(t.Context(), from)
	require.NoError(t, err)
	require.ErrorContains(t, primary.TryBackup(t.Context(), from), "a second connection for replication: ")
	taken.Close()
	primary.sql("SELECT pg_catalog.pg_create_physical_replication_slot('taken')")
	require.ErrorContains(t, primary.TryBackup(t.Context(), from), "a temporary replication slot: ")
}

func (s *server) conninfo() Conninfo {
	s.t.Helper()
	c, err := s.Conninfo(s.t.Context())
	require.NoError(s.t, err)
	return c
}

// compared compares this stopped instance with the server in primary_conninfo.
func (s *server) compared() (datadir.RejoinControl, remote.Source) {
	s.t.Helper()
	control, err := s.RejoinControl(s.t.Context())
	require.NoError(s.t, err)
	replayed, end, err := s.StoppedEnd(s.t.Context(), control)
	require.NoError(s.t, err)
	source, err := s.AskSource(s.t.Context(), s.conninfo(), "", replayed, end)
	require.NoError(s.t, err)
	require.Equal(s.t, control.SystemIdentifier, source.System)
	require.Equal(s.t, 5*time.Minute, source.CheckpointTimeout)
	return control, source
}

// conninfoTo returns connection settings for the given server.
func (s *server) conninfoTo(of *server) Conninfo {
	return conninfo.New(map[string]string{
		"host": of.file("socket"), "port": fmt.Sprint(serverPort), "user": here.User.Name,
	})
}

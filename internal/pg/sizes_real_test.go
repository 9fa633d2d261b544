//go:build realpg

package pg

import (
	"testing"

	"github.com/stretchr/testify/require"

	"pgsqlms/internal/pg/query"
)

// PostgreSQL pauses the replay of a standby that has less than its primary, and resuming it shuts the standby down. The
// two reports show which setting is lower.
func TestRealReplayPausedByASetting(t *testing.T) {
	primary := newPrimary(t)
	primary.configure("max_connections = 20")
	primary.start()
	if has(query.SizesMajor, primary) == 0 {
		t.Skip("before PostgreSQL 14 such a standby shuts down at once")
	}
	standby := newStandby(t, primary, "b").start()
	primary.waitStreaming("b")
	require.Empty(t, query.SmallerSettings(standby.report().Sizes, primary.report().Sizes))
	primary.stop(Fast)
	primary.configure("max_connections = 30", "max_worker_processes = 4")
	primary.start()
	standby.wait("replay is paused", func() bool { return standby.report().ReplayPaused })
	require.Equal(t, []string{"max_connections"}, query.SmallerSettings(standby.report().Sizes, primary.report().Sizes))

	_, _ = ask(t.Context(), standby.open(), "SELECT pg_wal_replay_resume()") // it may be gone before it has answered
	standby.waitGone()
}

// A setting in postgresql.auto.conf, or in start_opts, goes before postgresql.conf.
func TestRealSetBesides(t *testing.T) {
	s := newPrimary(t)
	s.configure("max_connections = 20", "work_mem = '5MB'")
	s.start()
	s.sql("ALTER SYSTEM SET max_connections = 30")
	s.stop(Fast)
	values, err := s.Settings(t.Context(), "max_connections", "work_mem")
	require.NoError(t, err)
	require.Equal(t, map[string]string{"max_connections": "30", "work_mem": "5120"}, values)
	require.Equal(t, s.data("postgresql.auto.conf"), s.SettingOverride("max_connections"))
	require.Empty(t, s.SettingOverride("work_mem"))
	s.cfg.StartOpts = "-c max_connections=40 --work-mem=6MB"
	values, err = s.Settings(t.Context(), "max_connections", "work_mem")
	require.NoError(t, err)
	require.Equal(t, map[string]string{"max_connections": "40", "work_mem": "6144"}, values)
	require.Equal(t, "start_opts", s.SettingOverride("max_connections"))
	require.Equal(t, "start_opts", s.SettingOverride("work_mem"))
}

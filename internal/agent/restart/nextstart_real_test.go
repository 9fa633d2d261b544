//go:build realpg

package restart_test

import (
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pgsqlms/internal/agent/agenttest"
	"pgsqlms/internal/agent/timing"
)

// An upgrade that waits for a restart costs the monitors one run of the new program, and the next upgrade one more.
func TestRealAnUpgradeIsAskedOnceForItsVersion(t *testing.T) {
	a := agenttest.RealAgent(t, "")
	dir, err := os.MkdirTemp("", "bin-")
	require.NoError(t, err)
	defer os.RemoveAll(dir)
	require.NoError(t, os.Chmod(dir, 0o777)) // the program writes there as the system user
	a.Conf.BinDir = dir
	a.UseInstance()
	for n, version := range []string{"15.97", "15.98"} {
		upgraded := filepath.Join(dir, "new")
		require.NoError(t, os.WriteFile(upgraded,
			[]byte("#!/bin/sh\necho run >>"+dir+"/runs\necho 'postgres (PostgreSQL) "+version+"'\n"), 0o755))
		require.NoError(t, os.Rename(upgraded, filepath.Join(dir, "postgres")))
		for range 3 {
			next, err := a.Restarts.NextStart(t.Context())
			require.NoError(t, err)
			require.Equal(t, version, next.Version)
			require.NoError(t, a.Restarts.PublishNextStart(t.Context(), next.String()))
		}
		runs, err := os.ReadFile(filepath.Join(dir, "runs"))
		require.NoError(t, err)
		require.Equal(t, n+1, strings.Count(string(runs), "run"))
	}
}

// The next start is predicted for each of the five settings that a standby needs as high as its primary, wherever the
// new value comes from.
func TestRealChangedSettingsAreKnownBeforeTheRestart(t *testing.T) {
	a := agenttest.RealAgent(t, "max_connections = 110\nmax_worker_processes = 9\nmax_wal_senders = "+
		"11\nmax_prepared_transactions = 5\nmax_locks_per_transaction = 140\n")
	next := func() map[string]int {
		t.Helper()
		a.SQL(t, "SELECT pg_reload_conf()")
		var found map[string]int
		require.Eventually(t, func() bool {
			n, err := a.Restarts.NextStart(t.Context())
			found = n.Sizes
			return err == nil && len(found) == 5
		}, time.Minute, timing.PollInterval)
		return found
	}
	a.Configure(t, "max_connections = 50\nmax_worker_processes = 4\nmax_wal_senders = 5\nmax_prepared_transactions = "+
		"2\nmax_locks_per_transaction = 32\n")
	require.Equal(t, map[string]int{
		"max_connections": 50, "max_worker_processes": 4, "max_wal_senders": 5, "max_prepared_transactions": 2,
		"max_locks_per_transaction": 32,
	}, next())
	// doubled in 19
	locks, err := strconv.Atoi(a.SQL(t, "SELECT boot_val FROM pg_settings WHERE name = 'max_locks_per_transaction'"))
	require.NoError(t, err)
	a.SQL(t, "ALTER SYSTEM RESET ALL")
	a.Configure(t, "")
	require.Equal(t, map[string]int{ // initdb writes max_connections = 100 into postgresql.conf
		"max_connections": 100, "max_worker_processes": 8, "max_wal_senders": 10, "max_prepared_transactions": 0,
		"max_locks_per_transaction": locks,
	}, next())
}

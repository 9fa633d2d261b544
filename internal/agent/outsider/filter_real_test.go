//go:build realpg

package outsider_test

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pgsqlms/internal/agent/agenttest"
	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/pg"
)

// TestMain lets PostgreSQL run this program as the filter.
func TestMain(m *testing.M) {
	if code, asked := system.FilterRestore(context.Background(), os.Args[1:], os.Stderr); asked {
		os.Exit(code)
	}
	os.Exit(m.Run())
}

// A standby that has lost its primary is given a partial segment that is shorter than its own. Only with outsiders
// does the filter withhold it. Otherwise the standby replaces its file, as it does without a filter.
func TestRealFilter(t *testing.T) {
	for _, outsiders := range [][]string{nil, {"barman"}} {
		t.Run(fmt.Sprint(outsiders), func(t *testing.T) {
			a := agenttest.RealAgent(t, "")
			a.Down(t, pg.Fast)
			b := a.Copied(t)
			require.NoError(t, a.Server.StartStandby(t.Context()))
			a.Promoted(t)
			b.Conf.SyncOutsiders, b.Conf.PauseRestoreCommand = outsiders, true
			b.Configure(t,
				fmt.Sprintf("primary_conninfo = 'host=%[1]s user=postgres'\nwal_retrieve_retry_interval = '100ms'\n"+
					"restore_command = 'cp %[1]s/%%f %%p && echo >>%[1]s/delivered'\n", a.Conf.Host))
			require.NoError(t, b.Server.StartStandby(t.Context()))
			write := func(table string) {
				a.SQL(t, "CREATE TABLE "+table+" ()")
				require.Eventually(t, func() bool {
					return b.SQL(t, "SELECT to_regclass('"+table+"')") == table
				}, time.Minute, timing.PollInterval)
			}
			write("early")
			name := a.SQL(t, "SELECT pg_walfile_name(pg_current_wal_lsn())")
			stale, err := os.ReadFile(filepath.Join(a.Conf.DataDir, "pg_wal", name))
			require.NoError(t, err)
			write("late")
			require.NoError(t, os.WriteFile(filepath.Join(a.Conf.Host, name), stale, 0o644))

			a.Down(t, pg.Immediate)
			require.Eventually(t, func() bool {
				lines, _ := os.ReadFile(filepath.Join(a.Conf.Host, "delivered"))
				return len(lines) > 1
			}, time.Minute, timing.PollInterval)
			b.Down(t, pg.Fast) // the file is missing for a moment each time that it is replaced
			own, err := os.ReadFile(filepath.Join(b.Conf.DataDir, "pg_wal", name))
			require.NoError(t, err)
			require.Equal(t, outsiders == nil, string(own) == string(stale), "the standby's file was replaced")
		})
	}
}

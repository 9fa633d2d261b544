//go:build realpg

package agent

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pgsqlms/internal/agent/action"
	"pgsqlms/internal/agent/agenttest"
	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/ocf"
)

// A primary whose data directory gets another owner still serves its sessions, but accepts no new ones. Its monitor
// does not report it as stopped, and stop ends it.
func TestRealDataGivenToAnotherUser(t *testing.T) {
	const other = "4711:4711"
	for what, given := range map[string][]string{
		"all of it":     {"-R", other},
		"the directory": {other},
	} {
		t.Run(what, func(t *testing.T) {
			a := agenttest.RealAgent(t, "")
			a.Promoted(t)
			a.SQL(t, "CHECKPOINT") // that of the promotion would be under way, and its failure a crash
			user := a.Conf.User.UID
			session, err := a.DB.Connect(t.Context())
			require.NoError(t, err)
			defer session.Close()
			// else it would not be acted as the new owner
			require.NoError(t, os.Chown(filepath.Dir(a.Conf.DataDir), 0, 0))
			out, err := exec.CommandContext(t.Context(), "chown", append(given, a.Conf.DataDir)...).CombinedOutput()
			require.NoError(t, err, "%s", out)
			standby, err := session.InRecovery(t.Context())
			require.NoError(t, err)
			require.False(t, standby)

			reconfigure(a, t)
			require.NotNil(t, a.Conf.StartRefusal)
			require.Equal(t, uint32(4711), a.Conf.User.UID)
			processes, err := a.DB.Processes()
			require.NoError(t, err)
			require.NotZero(t, processes.Postmaster)
			require.True(t, processes.SharedMemory || what != "all of it", "postmaster.pid is read as the owner")
			_, err = a.Server.Status(t.Context())
			require.ErrorContains(t, err, "SQLSTATE 42501")
			a.Req.Request = agenttest.RecurringMonitor()
			code, err := actionsOn(a.Parts).monitor(t.Context())
			require.NoError(t, err)
			require.Equal(t, ocf.RunningPromoted, code)

			code, err = actionsOn(a.Parts).stop(t.Context())
			require.NoError(t, err)
			require.Equal(t, ocf.Success, code)
			_, err = session.InRecovery(t.Context())
			require.Error(t, err)
			reconfigure(a, t)
			require.Nil(t, a.Conf.RunsAs)
			left, err := a.DB.RunningAs(user)
			require.NoError(t, err)
			require.Empty(t, left)
		})
	}
}

// reconfigure reads the parameters anew, as the next action does.
func reconfigure(a agenttest.RealInstance, t *testing.T) {
	t.Helper()
	req := ocf.ParseRequest([]string{"monitor"}, []string{
		"OCF_RESKEY_pgdata=" + a.Conf.DataDir, "OCF_RESKEY_bindir=" + a.Conf.BinDir, "OCF_RESKEY_pghost=" + a.Conf.Host,
	}, time.Now())
	*a.Conf = action.ReadConfig(t.Context(), system.Local(nil), req, filepath.Dir(a.Conf.LogPath))
	a.UseInstance()
}

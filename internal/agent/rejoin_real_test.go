//go:build realpg

package agent

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pgsqlms/internal/agent/agenttest"
	"pgsqlms/internal/ocf"
	"pgsqlms/internal/pg"
	"pgsqlms/internal/pg/datadir"
	"pgsqlms/internal/sys/runner"
)

// A rejoin runs the crash recovery in single-user mode. If a probe took that for the instance, Pacemaker would demote
// or stop it.
func TestRealProbeDuringTheCrashRecoveryOfARejoin(t *testing.T) {
	a := agenttest.RealAgent(t, "")
	a.Promoted(t)
	a.Down(t, pg.Kill)
	work := a.Conf.DataDir + datadir.RejoinSuffix
	require.NoError(t, os.Mkdir(work, 0o700))

	input, keepsRunning, err := os.Pipe()
	require.NoError(t, err)
	defer input.Close()
	single, err := runner.Start(t.Context(), runner.Cmd{
		Path: filepath.Join(a.Conf.BinDir, "postgres"), Args: []string{"--single", "-D", a.Conf.DataDir, "postgres"},
		User: &a.Conf.User, Dir: a.Conf.DataDir, Stdin: input,
	})
	require.NoError(t, err)
	defer func() { keepsRunning.Close(); <-single.Done() }()
	require.Eventually(t, func() bool {
		text, _ := os.ReadFile(filepath.Join(a.Conf.DataDir, "postmaster.pid"))
		return strings.HasPrefix(string(text), fmt.Sprintf("-%d\n", single.Pid))
	}, time.Minute, time.Millisecond)

	a.Req.Request = probeOfB()
	code, err := actionsOn(a.Parts).monitor(t.Context())
	require.NoError(t, err)
	require.Equal(t, ocf.NotRunning, code)

	_, err = actionsOn(a.Parts).start(t.Context())
	require.ErrorContains(t, err, work, "nothing is started beside it")
	found, err := a.DB.Processes()
	require.NoError(t, err)
	require.Equal(t, single.Pid, found.Postmaster, "and it goes on")

	require.NoError(t, os.Remove(work))
	code, _ = actionsOn(a.Parts).monitor(t.Context())
	require.NotEqual(t, ocf.NotRunning, code, "without a rejoin, nothing is known of what it does")
}

// pg_rewind empties pg_control before it writes it.
func TestRealProbeDuringARewind(t *testing.T) {
	a := agenttest.RealAgent(t, "")
	a.Down(t, pg.Fast)
	require.NoError(t, os.Truncate(filepath.Join(a.Conf.DataDir, datadir.ControlFile), 0))
	a.Req.Request = probeOfB()
	_, err := actionsOn(a.Parts).monitor(t.Context())
	require.ErrorIs(t, err, datadir.ErrControlUnreadable, "without a rejoin, the file is damaged")

	work := a.Conf.DataDir + datadir.RejoinSuffix
	require.NoError(t, os.Mkdir(work, 0o700))
	code, err := actionsOn(a.Parts).monitor(t.Context())
	require.NoError(t, err)
	require.Equal(t, ocf.NotRunning, code)
	_, err = actionsOn(a.Parts).start(t.Context())
	require.ErrorContains(t, err, work)
}

func probeOfB() ocf.Request {
	return ocf.ParseRequest([]string{"monitor"}, []string{
		"OCF_RESOURCE_INSTANCE=pgsqld", "OCF_RESKEY_CRM_meta_on_node=b", "OCF_RESKEY_CRM_meta_interval=0",
		"OCF_RESKEY_CRM_meta_timeout=60000", "OCF_RESKEY_CRM_meta_clone=0", "OCF_RESKEY_CRM_meta_promoted_max=1",
		"OCF_RESKEY_CRM_meta_notify=true", "OCF_RESKEY_crm_feature_set=3.16.2",
	}, time.Now())
}

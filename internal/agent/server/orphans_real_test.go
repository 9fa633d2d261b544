//go:build realpg

package server_test

import (
	"fmt"
	"os"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pgsqlms/internal/agent/agenttest"
	"pgsqlms/internal/agent/server"
	"pgsqlms/internal/agent/timing"
)

// A busy backend does not notice that its postmaster is gone. It gets time to finish.
func TestRealOrphansMayEndByThemselves(t *testing.T) {
	a := agenttest.RealAgent(t, "")
	begun, ended := filepath.Join(a.Conf.Host, "begun"), filepath.Join(a.Conf.Host, "ended")
	statement := fmt.Sprintf(`DO $$ DECLARE until timestamptz := clock_timestamp() + '%d ms';
		BEGIN COPY (SELECT 1) TO '%s'; WHILE clock_timestamp() < until LOOP END LOOP; COPY (SELECT 1) TO '%s'; END $$`,
		(server.OrphanTimeout / 2).Milliseconds(), begun, ended)
	over := a.SQLInBackground(t, statement)
	require.Eventually(t, func() bool { _, err := os.Stat(begun); return err == nil }, time.Minute, timing.PollInterval)
	processes, err := a.DB.Processes()
	require.NoError(t, err)
	require.NoError(t, syscall.Kill(processes.Postmaster, syscall.SIGKILL))
	require.NoError(t, a.Server.EndOrphans(t.Context()))
	require.FileExists(t, ended)
	<-over
}

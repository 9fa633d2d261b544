package standby_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/agent/agenttest"
	"pgsqlms/internal/agent/standby"
	"pgsqlms/internal/agent/system"
)

// restoring is an instance whose restore_command has just been called.
type restoring struct{ system.Postgres }

func (restoring) RestoreHangs(timeout time.Duration) string {
	if timeout > 0 {
		return ""
	}
	return "ssh"
}

func TestRestoreIsPausedOnlyIfCommitsWaitForTheStandby(t *testing.T) {
	for rule, paused := range map[string]bool{"c:1:b": true, "c:0": false} {
		b, cluster := agenttest.WithoutServer(t)
		b.Conf.PauseRestoreCommand, b.DB = true, restoring{b.DB}
		b.Wire()
		cluster.Record = "serial=1 timeline=1 node=c sync=" + rule
		require.NoError(t, b.Standby.TryRemedies(t.Context(), standby.Remedies{BypassArchive: true}))
		assert.Equal(t, paused, b.Server.MayRestoreBePaused(), rule)
	}
}

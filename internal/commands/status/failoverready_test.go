package status

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"pgsqlms/internal/commands/shared/cli"
	"pgsqlms/internal/commands/shared/commandtest"
	"pgsqlms/internal/commands/shared/diagnosis"
	"pgsqlms/internal/commands/shared/survey"
)

// Only root queries Corosync, which logs an error for any other user. Without its answer, a qdevice may be down.
func TestFailoverReadyWithoutRoot(t *testing.T) {
	const ready = `pgsqlms_failover_ready{resource="pgsqld"} 1`
	for name, c := range map[string]struct {
		uid         int
		conf, votes string
		ready       bool
	}{
		"a vote for each node": {1000, "quorum {\n}\n", "", true},
		"a qdevice":            {1000, "quorum {\ndevice {\n}\n}\n", "", false},
		"root, qdevice up":     {0, "", "4", true},
		"root, qdevice down":   {0, "", "3", false},
	} {
		dir := t.TempDir()
		script := "#!/bin/sh\n: >$0.called\nprintf 'Total votes: " + c.votes +
			"\\nQuorum: 3\\nFlags: Quorate Qdevice\\n'\n"
		require.NoError(t, os.WriteFile(filepath.Join(dir, "corosync-quorumtool"), []byte(script), 0o755))
		s := survey.NewSurveyor([]string{"HA_SBIN_DIR=" + dir}, "")
		s.CorosyncFile = filepath.Join(dir, "corosync.conf")
		require.NoError(t, os.WriteFile(s.CorosyncFile, []byte(c.conf), 0o644))
		f := commandtest.Situation(t, "healthy")
		AskForMetrics(t.Context(), (&cli.Call{UID: func() int { return c.uid }}), s, &f)
		d := diagnosis.Of(f)
		require.Equal(t, c.ready, strings.Contains(PrometheusText(d, ViewOf(d), "1"), ready), name)
		_, err := os.Stat(filepath.Join(dir, "corosync-quorumtool.called"))
		require.Equal(t, c.uid == 0, err == nil, name)
	}
}

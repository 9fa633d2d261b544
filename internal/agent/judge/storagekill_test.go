package judge_test

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"pgsqlms/internal/agent/agenttest"
	"pgsqlms/internal/pg/query"
)

// A start may run into the same hang. The stop after it must kill, or the node is fenced.
func TestAHangIsRememberedUntilAServerAnswers(t *testing.T) {
	a, _ := agenttest.WithoutServer(t)
	dir := t.TempDir()
	a.UseRunDir(dir)
	require.NoError(t, os.WriteFile(filepath.Join(dir, "pgsqlms-pgsqld.hung"), nil, 0o600))
	require.NoError(t, a.Storage.RefuseHung())
	require.True(t, a.Storage.HasHung())
	require.NoError(t, a.Storage.CheckByStatus(t.Context(), query.Status{InRecovery: true}))
	require.False(t, a.Storage.HasHung())
}

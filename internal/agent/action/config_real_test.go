//go:build realpg

package action_test

import (
	"context"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pgsqlms/internal/agent/action"
	"pgsqlms/internal/ocf"
	"pgsqlms/internal/sys/runner"
)

// A missing system user is replaced by the owner of the data, unless a third user controls the path to them.
func TestRealOwnerReplacesAMissingUser(t *testing.T) {
	const victim, other = 4711, 4712
	top := t.TempDir()
	data, link := filepath.Join(top, "data"), filepath.Join(top, "link")
	require.NoError(t, os.Mkdir(data, 0o700))
	require.NoError(t, os.Chown(data, victim, victim))
	require.NoError(t, os.Symlink(data, link))
	sys := withNameService(func(context.Context) error { return runner.ErrUnknownUser })
	actor := func() uint32 {
		req := ocf.ParseRequest([]string{"stop"}, []string{"OCF_RESKEY_pgdata=" + link}, time.Now())
		c := action.ReadConfig(t.Context(), sys, req, "")
		require.NotNil(t, c.StartRefusal)
		return c.User.UID
	}
	require.Equal(t, uint32(victim), actor(), "root's own link")
	require.NoError(t, os.Lchown(link, victim, victim))
	require.Equal(t, uint32(victim), actor(), "the owner's own")
	require.NoError(t, os.Lchown(link, other, other))
	require.Equal(t, uint32(action.Nobody), actor(), "somebody else's")
	require.NoError(t, os.Lchown(link, 0, 0))
	require.NoError(t, os.Chown(top, other, other))
	require.Equal(t, uint32(action.Nobody), actor(), "somebody else's directory")
}

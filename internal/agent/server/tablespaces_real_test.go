//go:build realpg

package server_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"pgsqlms/internal/agent/agenttest"
	"pgsqlms/internal/agent/server/tablespace"
	"pgsqlms/internal/pg"
)

func TestRealAStandbyGetsTheDirectoriesOfNewTablespaces(t *testing.T) {
	ctx, a := t.Context(), agenttest.RealAgent(t, "")
	a.Promoted(t)
	a.Down(t, pg.Fast)
	standby := a.Copied(t)
	require.NoError(t, standby.Server.StartStandby(ctx))
	standby.Down(t, pg.Immediate)

	// A record has another header for the longer path.
	dirs := []string{filepath.Join(a.Conf.Host, "a space"), filepath.Join(a.Conf.Host, "empty", strings.Repeat("x", 250))}
	a.Run(t, "pg_ctl", "start", "-w", "-D", a.Conf.DataDir, "-l", a.Conf.LogPath)
	for n, dir := range dirs {
		require.NoError(t, os.MkdirAll(dir, 0o755))
		require.NoError(t, os.Chown(dir, int(a.Conf.User.UID), int(a.Conf.User.GID)))
		a.SQL(t, "CREATE TABLESPACE "+"ab"[n:n+1]+" LOCATION '"+dir+"'")
	}
	a.Down(t, pg.Immediate)
	out, err := exec.CommandContext(ctx, "cp", "-a", a.Conf.DataDir+"/pg_wal", standby.Conf.DataDir).CombinedOutput()
	require.NoError(t, err, "%s", out)
	for _, dir := range dirs {
		require.NoError(t, os.RemoveAll(dir))
	}

	_, err = tablespace.Make(ctx, standby.Env)
	require.ErrorContains(t, err, dirs[1])
	require.DirExists(t, dirs[0])

	require.NoError(t, os.Remove(filepath.Dir(dirs[1])))
	made, err := tablespace.Make(ctx, standby.Env)
	require.NoError(t, err)
	require.True(t, made)
	require.NoError(t, standby.Server.StartStandby(ctx))
	standby.AwaitSQL(t, "SELECT count(*) FROM pg_tablespace", "4")
}

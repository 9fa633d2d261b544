//go:build realpg

package agent

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"pgsqlms/internal/agent/agenttest"
	"pgsqlms/internal/pg"
	"pgsqlms/internal/pg/conftext"
)

func TestRealOtherHostsAreInEffectAtOnceAlsoBelowARoute(t *testing.T) {
	a := agenttest.RealAgent(t, "")
	a.NeedsReload(t)
	dir := a.Conf.Host
	add := func(text string) {
		f, err := os.OpenFile(filepath.Join(a.Conf.DataDir, "postgresql.conf"), os.O_APPEND|os.O_WRONLY, 0)
		require.NoError(t, err)
		_, err = f.WriteString(text)
		require.NoError(t, errors.Join(err, f.Close()))
	}
	add("primary_conninfo = 'host=" + dir + "/own'\n")
	list, err := a.DB.Hosts(t.Context())
	require.NoError(t, err)
	require.Empty(t, list.Hosts, "that line is the administrator's")

	add(conftext.Cluster.Text(
		[]string{"primary_conninfo = 'host=" + dir + "/old sslmode=disable tcp_user_timeout=9000'"}))
	major, err := a.DB.Version()
	require.NoError(t, err)
	sessions := map[bool]string{true: "read-write", false: "primary"}[major < 14]
	for name, route := range map[string]pg.Route{"/a": {}, "/b": {Upstream: dir + "/upstream"}} {
		require.NoError(t, a.DB.SetRoute(t.Context(), route))
		require.NoError(t, a.DB.SetHosts(t.Context(), []string{dir + name, dir + "/c"}))
		c, err := a.DB.Conninfo(t.Context())
		require.NoError(t, err)
		require.Equal(t, []string{dir + name + "," + dir + "/c", sessions, "9000", "disable"},
			[]string{c.Host(), c.TargetSessionAttrs(), c.Value("tcp_user_timeout"), c.Value("sslmode")})
		require.Contains(t, a.SQL(t, "SHOW primary_conninfo"), route.Upstream)
	}
}

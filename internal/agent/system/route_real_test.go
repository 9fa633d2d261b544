//go:build realpg

package system_test

import (
	"context"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pgsqlms/internal/agent/agenttest"
	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/pg"
	"pgsqlms/internal/pg/conninfo"
	"pgsqlms/internal/pg/wal"
)

func TestRealRoute(t *testing.T) {
	ctx, primary := t.Context(), agenttest.RealAgent(t, "")
	primary.NeedsReload(t)
	primary.Promoted(t)
	primary.Down(t, pg.Fast)
	upstream, standby := primary.Copied(t), primary.Copied(t)
	primary.Run(t, "pg_ctl", "start", "-D", primary.Conf.DataDir, "-l", primary.Conf.LogPath)
	own := func(more string) string { return "primary_conninfo = 'host=" + primary.Conf.Host + " " + more + "'\n" }
	configure := func(more string) {
		require.NoError(t, os.WriteFile(filepath.Join(standby.Conf.DataDir, "postgresql.conf"),
			[]byte("listen_addresses = ''\n"+own(more)), 0o600))
	}
	upstream.Configure(t, own("application_name=u"))
	configure("application_name=x target_session_attrs=read-write")
	require.NoError(t, upstream.Server.StartStandby(ctx))
	require.NoError(t, standby.Server.StartStandby(ctx))
	streams := func(name string, from agenttest.RealInstance) {
		t.Helper()
		require.Eventually(t, func() bool {
			return from.SQL(t,
				"SELECT count(*) FROM pg_stat_replication WHERE state = 'streaming' AND application_name = '"+
					name+"'") == "1"
		}, time.Minute, timing.ConnectInterval)
	}
	streams("x", primary)
	streams("u", primary)
	auto := func() string {
		text, err := os.ReadFile(filepath.Join(standby.Conf.DataDir, "postgresql.auto.conf"))
		require.NoError(t, err)
		return string(text)
	}
	before, route := auto(), pg.Route{Upstream: upstream.Conf.Host}

	held, err := upstream.DB.WALPosition(ctx)
	require.NoError(t, err)
	source, err := standby.DB.AskUpstream(ctx, route, held.Replayed)
	require.NoError(t, err)
	require.True(t, source.Standby && source.Compared && source.Refusal == "", "%+v", source)
	source, err = standby.DB.AskUpstream(ctx, route, wal.Position{
		Timeline: held.End.Timeline, LSN: held.End.LSN + 1<<30,
	})
	require.NoError(t, err)
	require.NotEmpty(t, source.Refusal, "the upstream is behind")

	require.NoError(t, standby.DB.SetRoute(ctx, route))
	streams("x", upstream)
	server, err := standby.DB.FirstServer(ctx)
	require.NoError(t, err)
	require.True(t, server.Primary, "questions still go to the primary")
	c, err := standby.DB.ConfiguredConninfo(ctx)
	require.NoError(t, err)
	bounded, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	_, err = primary.DB.FlushedAt(bounded, c.At(standby.Conf.Host), source.System)
	require.NoError(t, err, "a restart in place does not wait for its WAL receiver")

	configure("application_name=y")
	require.NoError(t, standby.DB.SetRoute(ctx, route))
	streams("y", upstream)
	require.NoError(t, standby.DB.SetRoute(ctx, pg.Route{}))
	streams("y", primary)
	require.Equal(t, before, auto())

	require.NoError(t, standby.DB.SetRoute(ctx, route))
	standby.SQL(t, "ALTER SYSTEM SET work_mem = '5MB'")
	standby.Down(t, pg.Fast)
	require.NoError(t, standby.DB.SetRoute(ctx, pg.Route{}))
	require.NotContains(t, auto(), "primary_conninfo", "after PostgreSQL has rewritten the file")

	configure("password=hunter2")
	require.ErrorIs(t, standby.DB.SetRoute(ctx, route), conninfo.ErrInlineSecret)
	require.NotContains(t, auto(), "hunter2")
}

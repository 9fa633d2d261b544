//go:build realpg

package agent

import (
	"context"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pgsqlms/internal/agent/agenttest"
	"pgsqlms/internal/agent/assembly"
	"pgsqlms/internal/agent/promotion"
	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/election"
	"pgsqlms/internal/ocf"
	"pgsqlms/internal/pg"
	"pgsqlms/internal/pg/query"
	"pgsqlms/internal/sys/maybe"
)

func TestRealPromotionDoesNotWaitForTheArchive(t *testing.T) {
	a := agenttest.RealAgent(t, "restore_command = 'test -e hold && sleep 100; exit 1'\n")
	foreseen := func() bool {
		w, err := pg.New(a.Conf.Instance()).Waits(t.Context())
		return err == nil && w.RestoreTime == maybe.Answered(pg.RestoreTimeout)
	}
	require.Eventually(t, func() bool { return !foreseen() }, time.Minute, timing.PollInterval)
	require.NoError(t, os.WriteFile(filepath.Join(a.Conf.DataDir, "hold"), nil, 0o644))
	require.True(t, foreseen())
	ctx, cancel := context.WithTimeout(t.Context(), 50*time.Second)
	defer cancel()
	conn, err := a.DB.Connect(ctx)
	require.NoError(t, err)
	p := &promotion.Attempt{Conn: conn, MayRestart: true}
	defer p.Close()
	require.NoError(t, actionsOn(a.Parts).promoteServer(ctx, p))
	a.SQL(t, "create table t()")
	require.Empty(t, a.SQL(t, "show restore_command"))
}

// When pg_hba.conf rejects the agent, the WAL position and the end of the promotion are read from the files.
func TestRealPromotionWithoutSQL(t *testing.T) {
	a := agenttest.RealAgent(t, "")
	told, err := a.DB.WALPosition(t.Context())
	require.NoError(t, err)
	hba := filepath.Join(a.Conf.DataDir, "pg_hba.conf")
	open, err := os.ReadFile(hba)
	require.NoError(t, err)
	require.NoError(t, os.WriteFile(hba, []byte("local all all reject\n"), 0o600))
	require.NoError(t, a.DB.Reload(t.Context()))
	var asked error
	require.Eventually(t, func() bool {
		_, asked = a.Server.Status(t.Context())
		return query.IsAuth(asked)
	}, time.Minute, timing.PollInterval)

	a.Req.Request = agenttest.RecurringMonitor() // for a node's name
	read, err := a.Server.WALPosition(t.Context())
	require.NoError(t, err)
	require.Equal(t, told.End, read.End)
	status, err := a.Promoter.StatusFromFiles(t.Context(), asked)
	require.NoError(t, err)
	require.True(t, status.InRecovery)
	done, err := a.DB.PromotedByFiles(t.Context(), 1)
	require.NoError(t, err)
	require.False(t, done)
	require.NoError(t, actionsOn(a.Parts).promoteServer(t.Context(), &promotion.Attempt{}))

	require.NoError(t, os.WriteFile(hba, open, 0o600))
	require.NoError(t, a.DB.Reload(t.Context()))
	require.Eventually(t, func() bool {
		_, err := a.Server.Status(t.Context())
		return err == nil
	}, time.Minute, timing.PollInterval)
	a.SQL(t, "create table t()")
	status, err = a.Promoter.StatusFromFiles(t.Context(), asked)
	require.NoError(t, err)
	require.False(t, status.InRecovery)
}

// A vote has halted the startup process, which has to do the promotion, and the file that records that is gone.
func TestRealPromotionWithoutTheHoldFile(t *testing.T) {
	a := agenttest.RealAgent(t, "")
	halted, err := a.DB.HaltReceiver(t.Context())
	require.NoError(t, err)
	require.True(t, halted)
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	require.NoError(t, actionsOn(a.Parts).promoteServer(ctx, &promotion.Attempt{}))
	a.Background.Wait()
	a.SQL(t, "create table t()")
}

// A monitor that cannot connect does not mistake a promotion that has outlasted its action for a standby.
func TestRealPromotionGoesOnWithoutSQL(t *testing.T) {
	a := agenttest.RealAgent(t, "restore_command = 'while test -e hold; do sleep 0.1; done; exit 1'\n")
	hold := filepath.Join(a.Conf.DataDir, "hold")
	require.NoError(t, os.WriteFile(hold, nil, 0o644))
	defer os.Remove(hold)
	require.NoError(t,
		os.WriteFile(filepath.Join(a.Conf.DataDir, "pg_hba.conf"), []byte("local all all reject\n"), 0o600))
	require.NoError(t, a.DB.Reload(t.Context()))
	require.Eventually(t, func() bool {
		_, err := a.Server.Status(t.Context())
		return query.IsAuth(err)
	}, time.Minute, timing.PollInterval)
	require.NoError(t, a.DB.Promote(t.Context()))
	a.Req.Request = agenttest.PromotedMonitor()
	a.Remember(func(m *assembly.ActionState) { m.PromotingSince, m.PromotingFrom = time.Now(), 1 })
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
	defer cancel()
	code, err := actionsOn(a.Parts).monitor(ctx)
	require.NoError(t, err)
	require.Equal(t, ocf.RunningPromoted, code)
}

// No monitor has published the delay, so Pacemaker asks for the promotion.
func TestRealDelayedStandbyRefusesItsPromotion(t *testing.T) {
	a := agenttest.RealAgent(t, "recovery_min_apply_delay = '1h'\n")
	cluster := a.Cluster.(*agenttest.FakeCluster)
	cluster.Configuration.Quorum = true
	a.Req.Request = agenttest.RecurringMonitor() // for a node's name
	code, err := actionsOn(a.Parts).promote(t.Context())
	require.Equal(t, ocf.ErrGeneric, code)
	require.ErrorContains(t, err, "recovery_min_apply_delay of 1h0m0s")
	require.Equal(t, "1h0m0s", cluster.Attributes[a.Req.Node()+" pgsqld-apply-delay"])
	require.Equal(t, election.ScoreBanned, cluster.ScoreOf[a.Req.Node()])
	require.Equal(t, "t", a.SQL(t, "select pg_is_in_recovery()"))
}

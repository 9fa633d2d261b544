//go:build realpg

package diverge_test

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/agent/agenttest"
	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/election"
	"pgsqlms/internal/ocf"
	"pgsqlms/internal/pg"
	"pgsqlms/internal/pg/wal"
)

// checkAndStart does what a start does with a valid configuration.
func checkAndStart(a agenttest.RealInstance, t *testing.T) error {
	t.Helper()
	if err := a.Divergence.RefuseBeforeStart(t.Context()); err != nil {
		return err
	}
	return a.Server.StartStandby(t.Context())
}

// The record says where the old timeline ended, and the WAL on the disk continues past that point: the instance is not
// started.
func TestRealDivergedStartConfirmsNothing(t *testing.T) {
	old, primary := agenttest.DivergedPair(t)
	ended := primary.HangingCommit(t)
	cluster := old.Cluster.(*agenttest.FakeCluster)
	for what, record := range map[string]string{
		"the record shows it":                  agenttest.FinalRecord(t, primary, "c"),
		"the promotion is not written down":    agenttest.BegunRecord(t, primary, "c"),
		"there is no record":                   "",
		"the record is of a primary of before": agenttest.FinalRecord(t, primary, "z"),
	} {
		t.Run(what, func(t *testing.T) {
			old.KnowsOnly(record)
			err := checkAndStart(old, t)
			require.ErrorContains(t, err, "diverged: left timeline ")
			p, err := old.DB.Processes()
			require.NoError(t, err)
			assert.Zero(t, p.Postmaster, "nothing was started")
			agenttest.StillHangs(t, ended)
		})
	}

	// The record cannot be read, and the primary's answer shows the divergence.
	old.Conf.SyncGuard, cluster.Record = true, "serial=x"
	require.ErrorContains(t, checkAndStart(old, t), "diverged: left timeline ")

	// The primary cannot be asked, and the record shows the divergence.
	old.KnowsOnly(agenttest.FinalRecord(t, primary, "c"))
	old.Configure(t, "primary_conninfo = 'host=/nowhere'\n")
	err := checkAndStart(old, t)
	require.ErrorContains(t, err, "diverged: left timeline ")

	// Without the check, PostgreSQL would acknowledge the commit.
	old.Configure(t, "primary_conninfo = 'host="+primary.Conf.Host+" port=5432 user=postgres application_name=b'\n")
	require.NoError(t, old.Server.StartStandby(t.Context()))
	select {
	case <-ended:
	case <-time.After(time.Minute):
		t.Error("PostgreSQL does not confirm it by itself, this test proves nothing")
	}
}

// Nobody votes in a switchover, so nothing else would keep it from the new primary.
func TestRealDivergedStartInASwitchover(t *testing.T) {
	old, primary := agenttest.DivergedPair(t)
	old.Cluster.(*agenttest.FakeCluster).Record = agenttest.FinalRecord(t, primary, "c")
	old.Req.Request = ocf.ParseRequest([]string{"start"}, []string{
		"OCF_RESOURCE_INSTANCE=pgsqld", "OCF_RESKEY_CRM_meta_on_node=b", "OCF_RESKEY_CRM_meta_notify_start_uname=b",
		"OCF_RESKEY_CRM_meta_notify_master_uname=c", "OCF_RESKEY_CRM_meta_notify_demote_uname=c",
		"OCF_RESKEY_CRM_meta_notify_promote_uname=a",
	}, time.Now())
	require.Equal(t, election.Switchover, old.Req.Transition().Kind)
	require.ErrorContains(t, old.Divergence.RefuseBeforeStart(t.Context()), "diverged: left timeline ")
}

// If there are gigabytes of WAL, only the beginning is read in time.
func TestRealLongWALIsReadAtTheFork(t *testing.T) {
	old, primary := agenttest.DivergedPair(t)
	record, err := election.ParseRecord(agenttest.FinalRecord(t, primary, "c"))
	require.NoError(t, err)
	held, h, err := old.Server.WALPositionOnDisk(t.Context())
	require.NoError(t, err)
	fork, left := record.DivergedAt(h, held.End)
	require.True(t, left)
	held.End, held.Read = fork, false
	held.End.LSN -= 8
	_, left = record.DivergedAt(h, held.End)
	require.False(t, left)
	_, left = record.DivergedAt(h, old.Divergence.EndPastFork(t.Context(), &record, h, held))
	require.True(t, left)

	// Both wrote a timeline 2 of their own, so only by chance does a record end at the fork. None ends at this
	// position.
	fork.LSN += 4
	require.Greater(t, old.DB.EndAfter(t.Context(), fork, record.LatestHistory()).LSN, fork.LSN)
}

// Streaming would repair the damaged page, and PostgreSQL could then replay the records beyond the fork.
func TestRealDamageDoesNotHideADivergence(t *testing.T) {
	old := agenttest.RealAgent(t, "autovacuum = off\n")
	old.Promoted(t)
	old.SQL(t, "CHECKPOINT")
	old.SQL(t, "CREATE TABLE before AS SELECT generate_series(1, 1000)")
	damaged, err := wal.ParseLSN(old.SQL(t, "SELECT pg_current_wal_lsn()"))
	require.NoError(t, err)
	old.SQL(t, "CREATE TABLE after AS SELECT generate_series(1, 1000)")
	primary := old.Copied(t)
	old.SQL(t, "CREATE TABLE alone ()")
	old.Down(t, pg.Kill)
	require.NoError(t, primary.Server.StartStandby(t.Context()))
	primary.Promoted(t)
	old.Configure(t, "primary_conninfo = 'host="+primary.Conf.Host+" port=5432 user=postgres'\n")
	old.Cluster.(*agenttest.FakeCluster).PromotedNodes = []string{"c"}

	control, err := old.DB.Control(t.Context())
	require.NoError(t, err)
	path := filepath.Join(old.Conf.DataDir, "pg_wal",
		wal.Position{Timeline: 2, LSN: damaged}.SegmentFile(control.Segment))
	segment, err := os.ReadFile(path)
	require.NoError(t, err)
	clear(segment[uint64(damaged)%control.Segment:][:100])
	require.NoError(t, os.WriteFile(path, segment, 0o600))

	for _, record := range []string{agenttest.FinalRecord(t, primary, "c"), ""} {
		old.KnowsOnly(record)
		require.ErrorContains(t, checkAndStart(old, t), "diverged: left timeline 2", record)
	}

	instance := pg.New(old.Conf.Instance())
	from, err := instance.Conninfo(t.Context())
	require.NoError(t, err)
	held, err := instance.WALPositionOnDisk(t.Context())
	require.NoError(t, err)
	source, err := instance.AskSource(t.Context(), from, "", held.End, held.End)
	require.NoError(t, err)
	require.NotNil(t, source.Divergence, "a rejoin finds it, too")
	require.Less(t, held.End.LSN, source.Divergence.Left.LSN)

	// It was started before the promotion, and has received nothing since.
	old.Configure(t, "primary_slot_name = 'missing'\n")
	require.NoError(t, old.Server.StartStandby(t.Context()))
	require.Eventually(t, func() bool {
		up, err := instance.AskPrimary(t.Context())
		return err == nil && up.Divergence != nil
	}, 30*time.Second, timing.PollInterval)
}

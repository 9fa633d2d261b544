package syncrep_test

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/agent/agenttest"
	"pgsqlms/internal/agent/assembly"
	"pgsqlms/internal/election"
	"pgsqlms/internal/pg/query"
	"pgsqlms/internal/pg/wal"
)

// The older rule waits for a. It is dropped once c holds everything that was acknowledged under it. Until c has been
// sent WAL of the primary's timeline, which begins at 500, its flush position may be in WAL of its own.
func TestAnOlderRuleIsNotDroppedForOtherWAL(t *testing.T) {
	const present = "serial=1 timeline=2 node=b from=1@0/1F4 sync=b:1:c"
	const older = present + " sync=b:1:a"
	for sent, want := range map[wal.LSN]string{
		500: older, 700: "serial=1 timeline=2 node=b from=1@0/1F4 revision=1 sync=b:1:c",
	} {
		a, cluster := agenttest.New(nil)
		a.Req.Request = agenttest.PromotedMonitor()
		cluster.Record = older
		a.Remember(func(m *assembly.ActionState) {
			m.Record, m.Recorded, m.RuleInForceAt, m.Nodes = older, time.Now(), 600, []string{"a", "b", "c"}
		})
		far := wal.LSN(900)
		status := query.Status{SynchronousStandbyNames: "c", Standbys: []query.Standby{
			{ApplicationName: "c", State: "streaming", SyncState: "sync", Sent: &sent, Write: &far, Flush: &far},
		}}
		h := wal.History{Timeline: 2, Ancestors: []wal.Ancestor{{Timeline: 1, End: 500}}}
		require.NoError(t, a.List.KeepRecord(t.Context(), "b", status, h))
		assert.Equal(t, want, cluster.Record, "sent up to %s", sent)
	}
}

// After a timeout it is unknown whether a write happened. The next monitor reads the CIB, and the later record stays.
func TestARecordThatMayBeWrittenIsTheOneToKeep(t *testing.T) {
	const present = "serial=1 timeline=2 node=b from=1@0/1F4 sync=b:0"
	a, cluster := agenttest.New(nil)
	a.Req.Request = agenttest.PromotedMonitor()
	a.UseRunDir(t.TempDir())
	a.Remember(func(m *assembly.ActionState) {
		m.Record, m.Recorded, m.Nodes = present, time.Now(), []string{"a", "b", "c"}
	})
	cluster.Failing = context.DeadlineExceeded
	status := query.Status{SynchronousStandbyNames: "c"}
	h := wal.History{Timeline: 2, Ancestors: []wal.Ancestor{{Timeline: 1, End: 500}}}
	require.ErrorIs(t, a.List.KeepRecord(t.Context(), "b", status, h), context.DeadlineExceeded)
	wanted := cluster.Record // the fake writes it, and reports a failure
	require.Contains(t, wanted, "sync=b:1:c")
	a.Killed()
	assert.Equal(t, wanted, a.Remembered().Record)
	assert.Zero(t, a.Remembered().Recorded)

	cluster.Failing, cluster.Record = nil, present
	require.NoError(t, a.List.KeepRecord(t.Context(), "b", status, h))
	assert.Equal(t, wanted, cluster.Record)
}

func TestTheRecordShowsALoweredCommitSettingUntilAStandbyHasItsCommits(t *testing.T) {
	a, cluster := agenttest.New(nil)
	a.Req.Request = agenttest.PromotedMonitor()
	cluster.Record = "serial=1 timeline=1 node=b sync=b:1:c"
	a.Remember(func(m *assembly.ActionState) { m.Nodes = []string{"b", "c"} })
	monitor := func(list, commit string, current, flushed wal.LSN) string {
		status := query.Status{
			SynchronousStandbyNames: list, SynchronousCommit: commit, Current: wal.Position{Timeline: 1, LSN: current},
			Standbys: []query.Standby{{ApplicationName: "c", State: "streaming", Sent: &flushed, Flush: &flushed}},
		}
		require.NoError(t, a.List.KeepRecord(t.Context(), "b", status, wal.History{Timeline: 1}))
		record, err := election.ParseRecord(cluster.Record)
		require.NoError(t, err)
		return record.Lowered
	}
	assert.Empty(t, monitor("c", "remote_apply", 100, 100))
	assert.Equal(t, "remote_write", monitor("c", "remote_write", 100, 100))
	assert.Equal(t, "off", monitor("c", "off", 200, 100))
	assert.Equal(t, "off", monitor("c", "on", 300, 100))
	assert.Equal(t, "off", monitor("c", "on", 400, 299))
	assert.Empty(t, monitor("c", "on", 500, 300))
	assert.Empty(t, monitor("", "off", 600, 600), "asynchronous replication promises nothing")
}

//go:build realpg

package agenttest

import (
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/election"
	"pgsqlms/internal/pg"
	"pgsqlms/internal/pg/wal"
	"pgsqlms/internal/sys/runner"
)

// DivergedPair returns the old primary b, which has crashed with WAL that no other node has, and the new primary c.
func DivergedPair(t *testing.T) (old, primary RealInstance) {
	old = RealAgent(t, "")
	old.Down(t, pg.Fast)
	primary = old.Copied(t)
	require.NoError(t, old.Server.StartStandby(t.Context()))
	old.Promoted(t)
	old.SQL(t, "CREATE TABLE alone AS SELECT generate_series(1, 100000)")
	old.Down(t, pg.Kill)

	primary.PromotedTwice(t)
	old.Configure(t, "primary_conninfo = 'host="+primary.Conf.Host+" port=5432 user=postgres application_name=b'\n")
	old.Cluster.(*FakeCluster).PromotedNodes = []string{"c"}
	return old, primary
}

// PromotedTwice makes a stopped standby a primary on timeline 3, with some WAL on timeline 2.
func (a RealInstance) PromotedTwice(t *testing.T) {
	require.NoError(t, a.Server.StartStandby(t.Context()))
	a.Promoted(t)
	a.SQL(t, "CREATE TABLE pad AS SELECT generate_series(1, 3000)")
	a.Down(t, pg.Fast)
	require.NoError(t, a.Server.StartStandby(t.Context()))
	a.Promoted(t)
}

// FinalRecord returns the record that the new primary's first monitor writes.
func FinalRecord(t *testing.T, primary RealInstance, node string) string {
	h, err := primary.DB.History(3)
	require.NoError(t, err)
	begun, err := election.ParseRecord(BegunRecord(t, primary, node))
	require.NoError(t, err)
	return begun.Promoted(node, h, election.Rule{}).String()
}

// CommitsWait reports whether commits already obey the current synchronous_standby_names.
func (a RealInstance) CommitsWait(t *testing.T) bool {
	conn, err := a.DB.Connect(t.Context())
	require.NoError(t, err)
	defer conn.Close()
	at, err := conn.CommitsWaitFrom(t.Context())
	require.NoError(t, err)
	return at != 0
}

// HangingCommit begins a commit that waits for a standby. The channel is closed when its client ends.
func (a RealInstance) HangingCommit(t *testing.T) (ended <-chan struct{}) {
	a.Configure(t, "synchronous_standby_names = 'ANY 1 (a, b)'\n")
	require.NoError(t, a.DB.Reload(t.Context()))
	require.Eventually(t, func() bool {
		return a.SQL(t, "SHOW synchronous_standby_names") != "" && a.CommitsWait(t)
	}, time.Minute, timing.PollInterval)
	ended = a.SQLInBackground(t, "CREATE TABLE acknowledged ()")
	require.Eventually(t, func() bool {
		return a.SQL(t, "SELECT count(*) FROM pg_stat_activity WHERE wait_event = 'SyncRep'") == "1"
	}, time.Minute, timing.PollInterval)
	return ended
}

// SQLInBackground starts a client that runs a statement. The channel is closed when the client ends.
func (a RealInstance) SQLInBackground(t *testing.T, sql string) (ended <-chan struct{}) {
	client, err := runner.Start(t.Context(), runner.Cmd{
		Path: filepath.Join(a.Conf.BinDir, "psql"),
		Args: []string{"-h", a.Conf.Host, "-Xc", sql, "postgres"}, User: &a.Conf.User,
	})
	require.NoError(t, err)
	t.Cleanup(func() { _ = syscall.Kill(client.Pid, syscall.SIGKILL); <-client.Done() })
	return client.Done()
}

// KnowsOnly puts a record into the CIB, and makes the node forget those that it has seen.
func (a RealInstance) KnowsOnly(record string) {
	a.Cluster.(*FakeCluster).Record, a.Disk = record, &FakeDisk{}
	a.Wire()
	kept := a.Remembered()
	kept.Record = ""
	a.State.Reset(kept) // a mere update would get the state file's record back at the next write
}

// StillHangs fails the test if the commit of HangingCommit ends within a second.
func StillHangs(t *testing.T, ended <-chan struct{}) {
	t.Helper()
	select {
	case <-ended:
		t.Fatal("the commit was acknowledged")
	case <-time.After(time.Second):
	}
}

// Halted reports whether a process of the server is stopped by a signal.
func (a RealInstance) Halted(t *testing.T) bool {
	p, err := a.DB.Processes()
	require.NoError(t, err)
	return len(p.Frozen) > 0
}

// BegunRecord returns the cluster's record between the promotion to this instance's timeline and the new primary's
// first monitor.
func BegunRecord(t *testing.T, primary RealInstance, node string) string {
	h, err := primary.DB.History(3)
	require.NoError(t, err)
	before, found := h.Until(2)
	require.True(t, found)
	at := wal.Position{Timeline: h.Parent().Timeline, LSN: h.Parent().End}
	record := (&election.Record{Serial: 1, Node: "b", History: before}).Promoting(
		election.Vote{Node: node, Position: at,
			History: before}, election.Rule{})
	return record.String()
}

// SegmentNow returns the name of the WAL file that a primary writes to.
func (a RealInstance) SegmentNow(t *testing.T) string {
	return a.SQL(t, "SELECT pg_walfile_name(pg_current_wal_insert_lsn())")
}

// Since skips the test before this major version of PostgreSQL. what names the feature.
func (a RealInstance) Since(t *testing.T, major int, what string) {
	t.Helper()
	version, err := a.DB.Version()
	require.NoError(t, err)
	if version < major {
		t.Skipf("PostgreSQL %d: %s from %d on", version, what, major)
	}
}

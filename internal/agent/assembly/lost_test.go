package assembly_test

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/agent/agenttest"
	"pgsqlms/internal/agent/assembly"
	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/pg"
	"pgsqlms/internal/pg/query"
	"pgsqlms/internal/pg/wal"
	"pgsqlms/internal/resource/topology"
)

// withStateFile returns an agent for a monitor on b that can write its state file.
func withStateFile(t *testing.T, record string) (*agenttest.Agent, *agenttest.FakeCluster) {
	a, cluster, _ := agenttest.MonitoredWith(t, "b", record, nil)
	a.UseRunDir(t.TempDir())
	return a, cluster
}

const recordOfA = "serial=3 timeline=1 node=a sync=a:1:b,c"

func TestAVoteIsWithdrawnAfterTheStateFileIsLost(t *testing.T) {
	a, cluster := withStateFile(t, recordOfA)
	a.Ballots.NoteUnpromptedVote()
	cluster.Attributes["b lsn_location-pgsqld"] = "1#500"
	a.LoseState()
	a.Standby.ClearTrouble(t.Context())
	assert.NotContains(t, cluster.Attributes, "b lsn_location-pgsqld")
	a.Next()
	assert.False(t, a.Voter.HasCandidacy(), "later monitors have nothing to withdraw")
}

func TestAnOfflineVoteIsDeletedAfterTheStateFileIsLost(t *testing.T) {
	a, cluster := withStateFile(t, recordOfA)
	cluster.Attributes["b witness-pgsqld"] = "timeline=1 lsn=0/100"
	a.LoseState()
	a.Ballots.ClearOfflineLSN(t.Context())
	assert.NotContains(t, cluster.Attributes, "b witness-pgsqld")
}

// settingsConn notes the values that are set.
type settingsConn struct {
	system.Conn
	set []string
}

func (*settingsConn) Authorship(context.Context, string) (query.Authorship, error) {
	return query.Authorship{Agents: true}, nil
}

func (c *settingsConn) ChangeSetting(_ context.Context, _, value string) error {
	c.set = append(c.set, value)
	return nil
}
func (*settingsConn) CommitsWaitFrom(context.Context) (wal.LSN, error) { return 500, nil }
func (*settingsConn) Close()                                           {}

type listedPrimary struct {
	agenttest.FakeInstance
	conn settingsConn
}

func (p *listedPrimary) Connect(context.Context) (system.Conn, error) { return &p.conn, nil }
func (*listedPrimary) Checkup(context.Context) (query.Checkup, error) { return query.Checkup{}, nil }

func TestTheListIsSetAgainAfterTheStateFileIsLost(t *testing.T) {
	const list = `ANY 1 (a,c)` // not as the agent would write it
	a, _ := withStateFile(t, "serial=1 timeline=1 node=b revision=1 system=7 sync=b:1:a,c")
	db := &listedPrimary{}
	a.DB = db
	a.UseRequest(agenttest.PromotedMonitor())
	a.LoseState()
	a.Remember(func(m *assembly.ActionState) { m.Topology = topology.Topology{{Name: "a"}, {Name: "b"}, {Name: "c"}} })
	flushed := wal.LSN(600)
	status := query.Status{SynchronousStandbyNames: list}
	for _, name := range []string{"a", "c"} {
		standby := query.Standby{ApplicationName: name, State: "streaming", Sent: &flushed, Flush: &flushed}
		status.Standbys = append(status.Standbys, standby)
	}
	for range 2 {
		require.NoError(t, a.List.KeepRecord(t.Context(), "b", status, wal.History{Timeline: 1}))
	}
	assert.Equal(t, []string{list}, db.conn.set)
}

func TestTheRecordFileProvesNothingAfterTheStateFileIsLost(t *testing.T) {
	a, _ := withStateFile(t, recordOfA)
	a.LoseState()
	assert.Nil(t, a.Records.StoredIfComplete().Record)
	assert.Empty(t, a.Records.VoteWarning(), "no write is known to have failed")
}

// A node has no state file after a boot.
func TestAStartEndsTheDoubtsOfALostStateFile(t *testing.T) {
	a, _ := withStateFile(t, recordOfA)
	a.LoseState()
	a.SaveState()
	assert.True(t, a.State.IsNew(), "the probe has written nothing")
	a.Forget()
	a.Parts.Assemble()
	assert.Equal(t, assembly.ActionState{CreatedAt: a.Remembered().CreatedAt}, a.Remembered())
}

func TestChangesAreLostWithTheStateFile(t *testing.T) {
	a, _ := withStateFile(t, recordOfA)
	a.Remember(func(m *assembly.ActionState) { m.Record = recordOfA })
	a.Next()
	a.Remember(func(m *assembly.ActionState) { m.Recorded = time.Now() })
	a.StateFile().Remove()
	a.SaveState()
	assert.True(t, a.State.IsNew(), "the next action begins a file, with its time")
	assert.Equal(t, recordOfA, a.Remembered().Record, "the action goes on with what it knows")
	a.Next()
	assert.Zero(t, a.Remembered().Recorded)
}

func TestChangesAreNotAddedToANewStateFile(t *testing.T) {
	a, _ := withStateFile(t, recordOfA)
	a.RememberNow(func(m *assembly.ActionState) { m.Record = recordOfA })
	a.Parts.Assemble()
	earlier := a.State
	earlier.Update(func(m *assembly.ActionState) { m.TopologyReadAt, m.Voted = time.Now(), true })

	a.StateFile().Remove()
	a.Parts.Assemble() // another process
	a.RememberNow(func(m *assembly.ActionState) { m.PlaceholdersFor, m.Voted = 4, false })

	require.Error(t, earlier.Flush())
	found := agenttest.ReadState(a.StateFile())
	assert.Zero(t, found.TopologyReadAt)
	assert.True(t, found.Voted)
	assert.EqualValues(t, 4, found.PlaceholdersFor)

	background := a.State
	a.Next()
	a.Forget()
	background.Update(func(m *assembly.ActionState) { m.PlaceholdersFor = 5 })
	require.NoError(t, background.Flush(), "a start is no loss")

	a.StateFile().Remove()
	a.Next()
	a.Forget()
	background.Update(func(m *assembly.ActionState) { m.PlaceholdersFor = 6 })
	require.Error(t, background.Flush(), "a start has begun a new file")
}

// A background process may write a new state file before the monitor adds the time of its read.
func TestAnEmptyCacheDoesNotShowThatThereIsNoRecord(t *testing.T) {
	a, _ := withStateFile(t, recordOfA)
	a.Records.CIBChanged()
	a.Remember(func(m *assembly.ActionState) { m.Recorded = time.Now() })
	record, err := a.Records.ReconcileIfChanged(t.Context())
	require.NoError(t, err)
	assert.NotNil(t, record)
}

// followerOfA was promoted from a's timeline 3.
type followerOfA struct{ agenttest.FakeInstance }

func (*followerOfA) History(wal.Timeline) (wal.History, error) {
	return wal.History{Timeline: 1}.After(3, 0x10).After(4, 0x20), nil
}
func (*followerOfA) Shutdown(context.Context, pg.ShutdownMode) error { return nil }

// PAF writes neither a record nor a state file, and the last election may have given up a promotion of this node.
func TestAPrimaryThatPAFHasPromotedIsNotShutDown(t *testing.T) {
	a, _ := withStateFile(t, "serial=7 timeline=3 node=a from=1@0/10 sync=a:1:b,c "+
		"past=3:1795271000:c:a:fenced:%:?+:b@1#16")
	a.DB = &followerOfA{}
	a.UseRequest(agenttest.PromotedMonitor())
	a.LoseState()
	assert.NoError(t, a.Primary.RefuseSuperseded(t.Context(), query.Status{Current: wal.Position{Timeline: 4}}))
}

func TestTheFlushedLSNOfTheRecordFileOutlastsTheStateFile(t *testing.T) {
	a, _ := withStateFile(t, recordOfA)
	for _, flushed := range []wal.LSN{0x500, 0x600} {
		a.Records.NoteFlushedLSN(t.Context(), query.Status{InRecovery: true, Receive: &flushed, Replay: &flushed})
	}
	a.Next()
	assert.EqualValues(t, 0x600, a.Records.FlushedLSN())
	a.LoseState()
	assert.EqualValues(t, 0x500, a.Records.FlushedLSN())
}

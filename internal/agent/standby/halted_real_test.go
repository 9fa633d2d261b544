//go:build realpg

package standby_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/agent/agenttest"
	"pgsqlms/internal/agent/assembly"
	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/agent/vote/hold"
	"pgsqlms/internal/election"
	"pgsqlms/internal/ocf"
	"pgsqlms/internal/pg/query"
	"pgsqlms/internal/pg/remote"
)

// A WAL receiver stays halted if the standby has diverged WAL that is not replayed yet, or if the record cannot be
// read.
func TestRealReceiverStaysHaltedInDoubt(t *testing.T) {
	a := agenttest.RealAgent(t, "")
	a.Conf.SyncGuard = true
	for record, d := range map[string]remote.Divergence{"": {Pending: true}, "garbage": {}} {
		a.Cluster.(*agenttest.FakeCluster).Record = record
		given := hold.Marker{Since: time.Now()}
		require.NoError(t, a.Receiver.Write(given))
		require.Eventually(t, func() bool {
			_, err := a.DB.HaltReceiver(t.Context())
			return err == nil && a.Halted(t)
		}, time.Minute, timing.PollInterval)
		a.Receiver.ResumeOnNewPrimary(t.Context(), given, remote.Upstream{Divergence: &d})
		assert.True(t, a.Receiver.StaysHalted() && a.Halted(t), "record %q", record)
	}
	a.Req.Request = agenttest.RecurringMonitor()
	require.NoError(t, a.Standby.Check(t.Context(), query.Status{
		InRecovery: true, Receiver: &query.Receiver{Status: "streaming"},
	}))
	assert.True(t, a.Remembered().NotStreaming, "whatever the halted receiver has last said of itself")
}

// By this node's cached record, the last primary is promoted again. It keeps streaming only if that is true, and it can
// follow.
func TestRealOnlyWhoFollowsTheLastPrimaryIsNotHalted(t *testing.T) {
	old, primary := agenttest.DivergedPair(t)
	old.Configure(t, "primary_conninfo = 'host=/nowhere'\n")
	require.NoError(t, old.Server.StartStandby(t.Context()))
	require.Eventually(t, func() bool {
		s, err := old.Server.WALPosition(t.Context())
		return err == nil && s.EndKnown()
	}, time.Minute, timing.PollInterval)
	old.Req.Request = agenttest.RecurringMonitor()
	old.Req.Notify = ocf.Notification{
		Active: []string{"b", "c"}, Unpromoted: []string{"b", "c"}, Promote: []string{"c"},
	}
	h, err := old.Server.History(2)
	require.NoError(t, err)
	of := func(node string) string { return (*election.Record)(nil).Promoted(node, h, election.Rule{}).String() }
	for name, c := range map[string]struct {
		remembered, record string
		halts              bool
	}{
		"it is so":                   {of("c"), of("c"), false},
		"another was promoted since": {of("c"), of("a"), true},
		"it has diverged from it": {agenttest.FinalRecord(t, primary, "c"),
			agenttest.FinalRecord(t, primary, "c"), true},
	} {
		old.Receiver.Release()
		old.KnowsOnly(c.record)
		old.Remember(func(m *assembly.ActionState) { m.Record, m.Voted = c.remembered, true })
		require.NoError(t, old.Voter.BeforePromote(t.Context()), name)
		_, bound := old.Receiver.Current()
		assert.Equal(t, c.halts, bound, name)
		old.Standby.ClearTrouble(t.Context())
		assert.NotEmpty(t, old.Cluster.(*agenttest.FakeCluster).Attributes["b ballot-pgsqld"],
			"%s: a monitor that finds it streaming leaves this vote", name)
	}
	old.Receiver.Release()
}

//go:build realpg

package ballot_test

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"pgsqlms/internal/agent/agenttest"
	"pgsqlms/internal/election"
	"pgsqlms/internal/pg"
)

// A probe answers a request once, with the end of the WAL that the instance had when it last ran.
func TestRealAStoppedStandbyPublishesItsLSN(t *testing.T) {
	a := agenttest.RealAgent(t, "")
	held, err := a.DB.WALPosition(t.Context())
	require.NoError(t, err)
	a.Down(t, pg.Fast)
	a.Req.Request = agenttest.RecurringMonitor()
	cluster := a.Cluster.(*agenttest.FakeCluster)
	cluster.Record = "serial=7 timeline=1 node=a sync=a:1:b,c"
	answer := func(requested bool) string {
		delete(cluster.Attributes, "b witness-pgsqld")
		if requested {
			cluster.Attributes["b summons-pgsqld"] = "c@1"
		}
		a.Ballots.PublishOfflineLSN(t.Context())
		return cluster.Attributes["b witness-pgsqld"]
	}
	want := election.Vote{System: held.System, Position: held.End, Serial: 7, Offline: true}
	want.StoredSummary = &election.StoredSummary{
		Version: election.Version{Serial: 7}, VotedFor: election.CandidateTerms{"c": 1},
	}
	require.Equal(t, want.Ballot()+" summons=c@1", answer(true))
	a.Ballots.ClearOfflineLSN(t.Context())
	require.Empty(t, cluster.Attributes["b witness-pgsqld"], "before a start")
	require.Empty(t, answer(false))

	for _, sign := range []string{filepath.Join(a.Conf.DataDir, "backup_label"), a.Conf.DataDir + ".pgsqlms-rejoin"} {
		require.NoError(t, os.WriteFile(sign, nil, 0o644))
		require.Empty(t, answer(true), "with %s", sign)
		require.NoError(t, os.Remove(sign))
	}
}

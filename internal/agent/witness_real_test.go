//go:build realpg

package agent

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"pgsqlms/internal/election"
	"pgsqlms/internal/pg"
)

// A probe answers a summons once, with the end of the WAL that the instance had when it ran last.
func TestRealAStoppedStandbyTestifies(t *testing.T) {
	a := realInstance{realAgent(t, "")}
	held, err := a.db.Standing(t.Context())
	require.NoError(t, err)
	a.down(t, pg.Fast)
	a.req.Request = recurringMonitor()
	cluster := a.crm.(*fakeCluster)
	cluster.property = "serial=7 timeline=1 node=a sync=a:1:b,c"
	answer := func(summoned bool) string {
		delete(cluster.private, "b witness-pgsqld")
		if summoned {
			cluster.private["b summons-pgsqld"] = "c@1"
		}
		a.ballots.PublishOfflineLSN(t.Context())
		return cluster.private["b witness-pgsqld"]
	}
	want := election.Vote{Position: held.End, Serial: 7, Witness: true}
	want.Knowledge = &election.Knowledge{Version: election.Version{Serial: 7}, VotedFor: election.Backed{"c": 1}}
	require.Equal(t, want.Ballot()+" summons=c@1", answer(true))
	a.ballots.ClearOfflineLSN(t.Context())
	require.Empty(t, cluster.private["b witness-pgsqld"], "before a start")
	require.Empty(t, answer(false))

	for _, sign := range []string{filepath.Join(a.conf.DataDir, "backup_label"), a.conf.DataDir + ".pgsqlms-rejoin"} {
		require.NoError(t, os.WriteFile(sign, nil, 0o644))
		require.Empty(t, answer(true), "with %s", sign)
		require.NoError(t, os.Remove(sign))
	}
}

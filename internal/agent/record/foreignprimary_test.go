package record_test

import (
	"context"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/agent/agenttest"
	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/election"
	"pgsqlms/internal/pg/remote"
	"pgsqlms/internal/pg/wal"
)

// followsPrimary is a standby whose primary_conninfo leads to a primary.
type followsPrimary struct{ system.Postgres }

func (followsPrimary) FirstServer(context.Context) (remote.Server, error) {
	return remote.Server{Address: "vip:5432", Timeline: 2, Primary: true}, nil
}

// n1 was promoted last, and n3 streams from a primary although Pacemaker shows none. If n3 takes that for another
// site's, no node is promoted when it is lost.
func TestWhichPrimaryAStandbyTakesForAnotherSites(t *testing.T) {
	all := []string{"n1", "n2", "n3"}
	for name, c := range map[string]struct {
		next      string
		standbys  []string // as Pacemaker shows them
		score     int      // of n1
		primaryOn string   // the node that answers as a primary under its own name
		receives  wal.Timeline
		outside   bool
	}{
		"all nodes are standbys": {standbys: all, receives: 2, outside: true},
		"an unrecorded timeline": {standbys: all, score: election.ScorePrimary, receives: 3, outside: true},

		// A parameter is changed. After the reload, Pacemaker shows n1 as a standby until its next monitor.
		"reload":               {standbys: all, score: election.ScorePrimary, receives: 2},
		"reload while n3 lags": {standbys: all, score: election.ScorePrimary, receives: 1},
		"reload without score": {standbys: all, primaryOn: "n1", receives: 2},

		// n1 is wrongly reported as fenced. n2 records its promotion, finds that n1 still sends WAL, and gives up.
		"refused promotion": {next: " next=n2:0:2@0/300,1@0/200", standbys: all[1:], primaryOn: "n1", receives: 2},
	} {
		t.Run(name, func(t *testing.T) {
			const promoted = "serial=5 timeline=2 node=n1 from=1@0/200 sync=n1:0"
			a, cluster, record := agenttest.MonitoredWith(t, "n3", promoted+c.next, nil)
			cluster.ScoreOf["n1"], cluster.ClusterState = c.score, crm.State{Quorum: true}
			for _, node := range c.standbys {
				cluster.ClusterState.Instances = append(cluster.ClusterState.Instances,
					crm.Instance{Resource: "pgsqld", Node: node, Role: crm.RoleUnpromoted})
			}
			a.DB = followsPrimary{&agenttest.FakeInstance{PrimaryOn: c.primaryOn}}
			a.Wire()
			for range 3 { // monitors
				_, err := a.Records.CheckWithPrimary(t.Context(), &record, c.receives)
				require.NoError(t, err)
			}
			assert.Equal(t, c.outside, a.Records.Stored().FollowsForeignPrimary)
		})
	}
}

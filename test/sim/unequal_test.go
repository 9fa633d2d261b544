package sim

import (
	"math"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/metadata"
)

// The new primary goes on alone, because the delayed standby streams from it only after its delay.
func TestAFailoverBesideADelayedStandby(t *testing.T) {
	t.Parallel()
	setup := DefaultSetup()
	setup.List, setup.Sync, setup.Unequal = "", metadata.SyncPrefer, Unequal{Delayed: "n3", Delay: 100 * time.Second}
	r := Play(t, Plan{Seed: 1, Setup: setup, Faults: []Fault{
		{When: Trigger{Calm: true, Delay: 10 * time.Second}, Kind: PowerLoss, Target: Primary, For: 2 * time.Minute},
		{When: Trigger{Delay: 90 * time.Second}, Kind: AbortTransition, Target: DC},
	}}, Brief)
	require.Nil(t, r.Violation, r.Report(reportLines))
	assert.Equal(t, 1, r.Failovers)
	assert.Less(t, r.LongestGap, 20*time.Second)
}

// A list that has too few nodes is filled up with a nosync node, and never with one that only votes.
func TestNoRecordWaitsForAVotingNode(t *testing.T) {
	t.Parallel()
	for _, nosync := range []string{"", "n2"} {
		for seed := range timings(3) {
			setup := DefaultSetup()
			setup.List, setup.Sync, setup.Unequal = "", metadata.SyncStrict, Unequal{NoSync: nosync, Voter: "n3"}
			r := Play(t, Plan{Seed: seed, Setup: setup}, Actions)
			require.Nil(t, r.Violation, r.Report(reportLines))
			assert.Contains(t, r.Report(math.MaxInt), "sync=n1:1:n2")
			assert.NotContains(t, r.Report(math.MaxInt), "sync=n1:1:n2,n3")
		}
	}
}

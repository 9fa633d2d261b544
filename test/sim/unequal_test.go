package sim

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/metadata"
)

// The new primary goes on alone, because the delayed standby streams from it only after its delay.
func TestAFailoverBesideADelayedStandby(t *testing.T) {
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

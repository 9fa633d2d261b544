package sim

import (
	"fmt"
	"math"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/metadata"
)

// One standby lags, the other one loses a disk, and then the primary is lost for two minutes. The election waits for
// it, and in the end all nodes stream again.
func TestANodeThatHasLostADiskProvesNothing(t *testing.T) {
	t.Parallel()
	var timelines string
	for _, kind := range []Kind{LostDataDisk, LostDisks, ReplacedData} {
		for seed := range uint64(6) {
			setup := DefaultSetup()
			if seed%2 == 1 {
				setup.List, setup.Sync = "", metadata.SyncStrict
			}
			plan := Plan{Seed: seed, Setup: setup, Faults: []Fault{
				{When: Trigger{Calm: true, Delay: 10 * time.Second}, Kind: ReplicationCut, Target: Standby,
					For: 40 * time.Second},
				{When: Trigger{Delay: 25 * time.Second}, Kind: kind, Target: Furthest, For: 10 * time.Second,
					Choice: seed},
				{When: Trigger{Delay: 100 * time.Millisecond}, Kind: PowerLoss, Target: Primary, For: 2 * time.Minute},
				{When: Trigger{Delay: 3 * time.Minute}, Kind: Reconfigure},
			}}
			t.Run(fmt.Sprintf("%s, %d", kind, seed), func(t *testing.T) {
				r := Play(t, plan, Brief)
				require.Nil(t, r.Violation, r.Report(reportLines))
				assert.Zero(t, r.Excused, r.Report(reportLines))
				assert.Greater(t, r.LongestGap, 2*time.Minute, r.Report(reportLines))
				timelines += r.Report(math.MaxInt)
			})
		}
	}
	for _, data := range []string{"has an empty instance", "has a snapshot", "has a base backup"} {
		assert.Contains(t, timelines, data)
	}
}

// A node that has caught up again counts, so the next failover does not wait.
func TestANodeWithNewDisksVotesOnceItHasCaughtUp(t *testing.T) {
	t.Parallel()
	for seed := range timings(6) {
		r := Play(t, Plan{Seed: seed, Setup: DefaultSetup(), Faults: []Fault{
			{When: Trigger{Calm: true, Delay: 30 * time.Second}, Kind: diskKinds[seed%3+1], Target: Standby,
				For: time.Second, Choice: seed},
			{When: Trigger{Delay: 30 * time.Second}, Kind: Reconfigure},
			{When: Trigger{Calm: true, Delay: 10 * time.Second}, Kind: PowerLoss, Target: Primary,
				For: 2 * time.Minute},
			{When: Trigger{Delay: 30 * time.Second}, Kind: Reconfigure},
		}}, Brief)
		require.Nil(t, r.Violation, r.Report(reportLines))
		assert.Equal(t, 1, r.Failovers, r.Report(reportLines))
		assert.Less(t, r.LongestGap, 20*time.Second, r.Report(reportLines))
	}
}

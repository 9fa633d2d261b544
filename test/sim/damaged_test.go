package sim

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pgsqlms/metadata"
)

// The vote of a node whose WAL was damaged counts again when it has caught up. No monitor has seen that before the
// handover.
func TestAHandoverToANodeWhoseWALWasDamaged(t *testing.T) {
	t.Parallel()
	for seed := range timings(5) {
		plan := Plan{Seed: seed, Setup: DefaultSetup(), Faults: []Fault{
			{When: Trigger{Calm: true, Delay: 2 * time.Second}, Kind: DamagedWAL, Target: Primary},
			{When: Trigger{Calm: true, Delay: 4 * time.Second}, Kind: StandbyMode, Target: Primary, For: time.Minute},
		}}
		plan.Setup.Nodes, plan.Setup.Sync, plan.Setup.AfterCrash = 2, metadata.SyncStrict, metadata.AfterCrashFailover
		plan.Setup.StandbyMonitor = 30 * time.Second
		r := Play(t, plan, Brief)
		require.Nil(t, r.Violation, r.Report(reportLines))
	}
}

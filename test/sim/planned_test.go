package sim

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pgsqlms/metadata"
)

// A planned promotion reaches the CIB only with the new primary's first monitor, and the old primary of a switchover is
// down until its own. The generator seldom hits that time, so this plays a fault at each of its steps.
func TestFaultsWhileAPromotionIsUnwritten(t *testing.T) {
	t.Parallel()
	const away = time.Minute
	setups := []Setup{DefaultSetup(), DefaultSetup(), DefaultSetup()}
	setups[0].HostList = true
	setups[1].Nodes, setups[1].List, setups[1].Sync, setups[1].HostList = 2, "", metadata.SyncPrefer, true
	setups[2].List, setups[2].Sync = "", metadata.SyncStrict
	steps := []Trigger{
		{Process: metadata.Demote, Call: "exit", Nth: 1},
		{Process: metadata.Promote, Call: "Promote", Nth: 1},
		{Process: metadata.Promote, Call: "exit", Nth: 1},
		{Call: "SetProperty", Nth: 1},
	}
	faults := []Fault{
		{Kind: PowerLoss, Target: Caller, For: away},
		{Kind: PowerLoss, Target: Standby, For: away},
		{Kind: Blackout, For: 5 * time.Second},
		{Kind: Partition, Target: Caller, For: away},
		{Kind: Crash, Target: Caller},
		{Kind: KillAgent, Target: Caller},
		{Kind: Maintenance, For: 10 * time.Second}, // in which the constraint of the move is cleared
	}
	var seed uint64
	for _, move := range []Fault{{Kind: Switchover}, {Kind: StandbyMode, For: away}} {
		for _, step := range steps {
			for _, fault := range faults {
				seed++
				move.When, move.Target, move.Choice = Trigger{Calm: true, Delay: 8 * time.Second}, Primary, seed
				fault.When, fault.Choice = step, seed
				// the run ends soon after its last fault
				pause := Fault{When: Trigger{Delay: 30 * time.Second}, Kind: Reconfigure}
				plan := Plan{Seed: seed, Setup: setups[seed%uint64(len(setups))], Faults: []Fault{move, fault, pause}}
				t.Run(fmt.Sprintf("%s, %s", move.Kind, fault), func(t *testing.T) {
					r := Play(t, plan, Brief)
					require.Nil(t, r.Violation, r.Report(reportLines))
					require.Zero(t, r.Excused, r.Report(reportLines))
				})
			}
		}
	}
}

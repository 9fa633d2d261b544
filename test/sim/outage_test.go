package sim

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// Each node loses its quorum, and Pacemaker demotes the primary in order to stop it. The quorum returns before or
// during that transition.
func TestNoActionFailsForAShortOutageOfTheNetwork(t *testing.T) {
	t.Parallel()
	const (
		detection = 3630 * time.Millisecond // Corosync's token and consensus timeouts, with three nodes
		window    = 2 * time.Second         // in which the outages end
		recovery  = 4 * time.Second
	)
	runs := timings(40)
	for seed := range runs {
		setup := []Setup{DefaultSetup(), initSetup(3)}[seed%2]
		lasting := detection + window*time.Duration(seed)/time.Duration(runs)
		outage := Fault{When: Trigger{Calm: true, Delay: 10 * time.Second}, Kind: Outage, For: lasting}
		pause := Fault{When: Trigger{Delay: time.Minute}, Kind: Reconfigure} // the run ends soon after its last fault
		r := Play(t, Plan{Seed: seed, Setup: setup, Faults: []Fault{outage, pause}}, Brief)
		require.Nil(t, r.Violation, r.Report(reportLines))
		assert.Zero(t, r.FailedActions, r.Report(reportLines))
		assert.LessOrEqual(t, r.LongestGap, lasting+recovery, r.Report(reportLines))
	}
}

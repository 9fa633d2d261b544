package sim

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"pgsqlms/test/sim/machine"
)

func TestALostSwitchoverDemotesNoLaterPrimary(t *testing.T) {
	t.Parallel()
	for name, seeds := range map[string][]uint64{
		"the target reboots":                           {8, 16, 31},
		"it loses the election, and streams again":     {6, 18, 77},
		"it loses the election, and keeps a low score": {150, 303},
	} {
		for _, seed := range seeds {
			r := machine.NewRand(seed, "init")
			result := Play(t, Plan{Seed: seed, Setup: DefaultSetup().asInitMakesIt(r), Faults: lostSwitchover(r)},
				Brief)
			assert.Nil(t, result.Violation, "%s: %s", name, result.Report(reportLines))
		}
	}
}

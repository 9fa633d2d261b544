package main

import (
	"testing"

	"github.com/stretchr/testify/assert"
)

// verdicts are a report's budgets by what they are about.
func verdicts(r *report) map[string]string {
	by := map[string]string{}
	for _, b := range r.budgets() {
		by[b.What] = b.Verdict + ": " + b.Found
	}
	return by
}

func TestBudgets(t *testing.T) {
	assert.Equal(t, map[string]string{
		"healthy monitor, primary: CPU at most 1/20 of PAF's":                    "met: 1/25",
		"healthy monitor, primary: no forked process":                            "met: 0",
		"healthy monitor, primary: peak memory under 25 MB":                      "met: 10.0 MB",
		"healthy monitor, standby: CPU at most 1/20 of PAF's":                    "not measured: -",
		"healthy monitor, standby: no forked process":                            "not measured: -",
		"healthy monitor, standby: peak memory under 25 MB":                      "not measured: -",
		"a monitor every second under 1 % of a core: the agent's own":            "met: 0.40 %",
		"the same with what Pacemaker and PostgreSQL do for it, an instance":     "met: 0.80 % at most",
		"switchover: below 1.4 of floor":                                         "not met: 2.00",
		"switchover-load: below 1.4 of floor":                                    "not measured: -",
		"switchover: below 0.3 of paf":                                           "met: 0.25",
		"switchover-load: below 0.3 of paf":                                      "not measured: -",
		"kill-pg: below 0.2 of paf":                                              "not measured: -",
		"kill-pg-dirty: below 0.2 of paf":                                        "not measured: -",
		"kill-node: below 0.6 of paf":                                            "met: 0.50",
		"postmaster killed: crash recovery + 1.5 s at most":                      "met: 1.00 s beside it at most",
		"node lost: token + consensus + fencing + 0.7 s at most":                 "met: 0.30 s beside these at most",
		"node lost: the first commit within 0.5 s of the fencing's answer":       "not met: 0.90 s",
		"watching a primary at the recommended interval: CPU below 0.1 of PAF's": "not measured: -",
		"node lost with dirty buffers on the voters: within 1 s of the one without": "not met: +1.50 s, 2048 MB " +
			"dirty at least",
		"postmaster killed: acted on within 50 ms": "met: 40 ms at most",
	}, verdicts(sampleReport()))
}

// What each fault has to keep is judged by the worst, and the worst is one that was never over.
func TestBudgetsAreJudgedByTheWorst(t *testing.T) {
	r := sampleReport()
	const crash = "postmaster killed: crash recovery + 1.5 s at most"
	r.Faults = append(r.Faults, faultFigures{
		What: whatKillPG, Agent: "pgsqlms", Gap: 90, Interval: 15, Split: map[string]float64{},
	})
	assert.Equal(t, "not met: 1.00 s beside it at most, and 1 without an end", verdicts(r)[crash])
	r.Faults = r.Faults[:len(r.Faults)-1]
	assert.Equal(t, "met: 1.00 s beside it at most", verdicts(r)[crash])
	r.Faults = append(r.Faults, faultFigures{
		What: whatKillPG, Agent: "pgsqlms", Measured: true, Gap: 3, Split: map[string]float64{"detection": 0.06},
	})
	assert.Equal(t, "not met: 3.00 s beside it at most", verdicts(r)[crash])
	assert.Equal(t, "not met: 60 ms at most", verdicts(r)["postmaster killed: acted on within 50 ms"])
	r.Monitors = append(r.Monitors, monitorFigures{Agent: "pgsqlms", Role: "primary", CPU: 0.004, PeakMB: 25, Forks: 1})
	assert.Equal(t, "not met: 25.0 MB", verdicts(r)["healthy monitor, primary: peak memory under 25 MB"])
	assert.Equal(t, "not met: 1", verdicts(r)["healthy monitor, primary: no forked process"])
}

func TestWatchingIsComparedAtEachAgentsInterval(t *testing.T) {
	r := sampleReport()
	r.Instances = append(r.Instances, instancesFigure{Agent: "paf", Instances: 1, Without: 0.01, With: 0.25})
	assert.Equal(t, "not met: 0.50",
		verdicts(r)["watching a primary at the recommended interval: CPU below 0.1 of PAF's"])
}

func TestTheCoordinatorsShare(t *testing.T) {
	f := faultFigures{Before: "n1", Coordinator: "n1"}
	assert.True(t, f.coordinatorLost())
	f.Coordinator = "n2"
	assert.False(t, f.coordinatorLost())
	assert.False(t, faultFigures{}.coordinatorLost())
}

package faults

import (
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestOnlyTheMonitorOfAnUnfitNodeMayBanIt(t *testing.T) {
	breaches := func(node, operation string) []Breach {
		var f Finding
		failure := Failure{Node: node, Operation: operation, Status: "invalid parameter", Reason: "storage hangs"}
		reasonsGiven(Evidence{Logs: map[string]NodeLog{node: {Failures: []Failure{failure}}}},
			Allowance{Unfit: "n1"}, &f)
		return f.Breaches
	}
	assert.Empty(t, breaches("n1", "monitor"))
	assert.NotEmpty(t, breaches("n1", "start"))
	assert.NotEmpty(t, breaches("n2", "monitor"))
}

package main

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestLargeBudgets(t *testing.T) {
	r := repairReport()
	r.Large = []largeFigure{
		{Database: "5000 MB", What: bareClone, Took: 10}, {Database: "5000 MB", What: joinCommand, Took: 17},
		{Database: "9 files", What: bareClone, Took: 10}, {Database: "9 files", What: joinCommand, Took: 17.5},
		{Database: "9 files", What: rejoinInPlace, Took: 1},
	}
	budgets := r.largeBudgets(r.Agents[0])
	require.Len(t, budgets, 2)
	assert.Equal(t, met, budgets[0].Verdict)
	assert.Equal(t, notMet, budgets[1].Verdict)
	assert.Regexp(t, `rejoin --checkpoint --in-place +\| - +\| 1.00 s`, r.text())
}

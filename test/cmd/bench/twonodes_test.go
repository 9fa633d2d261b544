package main

import (
	"errors"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/metadata"
	"pgsqlms/test/lab"
	"pgsqlms/test/scenario"
)

func TestTwoNodesAreAGroupOfTheirOwn(t *testing.T) {
	what, err := chosen("two-nodes")
	require.NoError(t, err)
	assert.Equal(t, []string{"standby-lost", "primary-lost", "standby-primary-lost", "standby-primary-lost-stale", "primary-standby-lost",
		"primary-standby-lost-stale", "network-cut"}, what)
	light, err := chosen("light")
	require.NoError(t, err)
	assert.Empty(t, among(light, what))
	for _, path := range []string{"/x", lab.AgentPAF, lab.AgentShell, lab.AgentPatroni} {
		assert.True(t, agent{Path: path}.can(what[0]), path)
	}
	assert.False(t, agent{Path: lab.AgentHand}.can(what[0]), "nobody is there to act")
}

func TestTwoNodesHaveWhatTheyNeed(t *testing.T) {
	o := options{detection: 5 * time.Second, headStart: 15 * time.Second}
	for _, settings := range []string{recommended, equal} {
		c := o.twoNodesConfig(agent{Path: "/x", Settings: settings})
		assert.Equal(t, 2, c.Nodes)
		assert.True(t, c.Sync)
		assert.Equal(t, "15s", c.Props["priority-fencing-delay"])
		assert.Equal(t, "1", c.CloneMeta["priority"], "without one the delay has no effect")
		assert.Equal(t, metadata.SyncPrefer, c.Params[metadata.Sync])
		assert.True(t, o.twoNodesConfig(agent{Path: lab.AgentPatroni, Settings: settings}).Patroni.EtcdApart)
		assert.Empty(t, o.twoNodesConfig(agent{Path: lab.AgentShell, Settings: settings}).Params, "it has no such parameter")
	}
}

func TestTwoNodesSample(t *testing.T) {
	r := scenario.Result{Before: "n1", After: "n2", Steps: []scenario.Stretch{{Step: scenario.StepFault, Back: true, Without: 1500 * time.Millisecond}}}
	f := twoNodesSample("primary-lost", r, errors.New("not whole"))
	assert.Equal(t, []stepFigure{{scenario.StepFault, true, 1.5}}, f.Steps)
	assert.Equal(t, "not whole", f.Error)
	assert.False(t, f.Judged)
	assert.Equal(t, "the other", f.end())
	assert.Equal(t, "the first one", twoNodesFigures{Before: "n1", After: "n1"}.end())
	assert.Equal(t, "none", twoNodesFigures{Before: "n1"}.end())
}

func TestTwoNodesCells(t *testing.T) {
	fault := func(back bool, without float64) stepFigure { return stepFigure{scenario.StepFault, back, without} }
	well := twoNodesFigures{Steps: []stepFigure{fault(true, 2)}, Before: "n1", After: "n1", Judged: true}
	lossy := twoNodesFigures{Steps: []stepFigure{fault(true, 4), {scenario.StepOneBack, false, 60.1}}, Before: "n2", After: "n1", Judged: true, Lost: 7, Overlaps: 3}
	stuck := twoNodesFigures{Steps: []stepFigure{fault(false, 60.2)}, Before: "n1"}
	for _, c := range []struct {
		name  string
		plays []twoNodesFigures
		want  []string
	}{
		{"one", []twoNodesFigures{well}, []string{"2.00 s", "-", "-", "-", "0", "no", "the first one"}},
		{"all stuck", []twoNodesFigures{stuck, stuck}, []string{"> 60 s", "-", "-", "-", "?", "no", "none"}},
		{"some of each", []twoNodesFigures{well, lossy, stuck},
			[]string{"3.00 s, > 60 s in 1 of 3", "> 60 s", "-", "-", "7, ? in 1 of 3", "no, yes in 1 of 3", "the first one or the other or none"}},
	} {
		assert.Equal(t, c.want, twoNodesCells(c.plays), c.name)
	}
}

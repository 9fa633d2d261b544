package faults

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/test/lab"
)

func TestEachPlanHasOneOrTwoTroubles(t *testing.T) {
	drawn, counts := map[string]int{}, map[int]int{}
	for seed := range uint64(2000) {
		plan := NewRunner(Options{}).plan(seed)
		assert.Len(t, plan.troubles(), len(plan.Troubles), "none is drawn twice")
		counts[len(plan.Troubles)]++
		for _, name := range plan.Troubles {
			drawn[name]++
		}
		assert.Empty(t, NewRunner(Options{Manual: true}).plan(seed).Troubles)
	}
	assert.Equal(t, 2000, counts[1]+counts[2])
	assert.Greater(t, min(counts[1], counts[2]), 500)
	for _, trouble := range Troubles() {
		assert.Greater(t, drawn[trouble.Name], 50, trouble.Name)
	}
}

// These are the plans from before there were troubles.
func TestASeedKeepsItsFaults(t *testing.T) {
	r := NewRunner(Options{Troubles: []string{}})
	assert.Equal(t, "sync; reboot 3s, fencing 0s, 0 writers more; the standbys' checkpointers are busy; "+
		"0.0 s: loss-at-segment-end of the primary, for 20 s; 0.9 s: cut-replication of standby 2, for 11 s",
		r.plan(11).String())
}

func TestNamedTroublesReplaceThoseOfTheSeed(t *testing.T) {
	for list, want := range map[string][]string{
		NoTroubles: {}, "tablespace": {localTablespace}, "absent-archive,stickiness": {absentArchive, oldStickiness},
	} {
		names, err := ParseTroubles(list)
		require.NoError(t, err)
		for seed := range uint64(100) {
			plan := DrawOverlapping(seed)
			plan.Troubles = want
			assert.Equal(t, plan, NewRunner(Options{Troubles: names}).plan(seed))
		}
	}
	_, err := ParseTroubles("")
	assert.ErrorContains(t, err, `no trouble is called ""`)
}

func TestNothingNeedsTheAbsentStandby(t *testing.T) {
	options := Options{Troubles: []string{absentStandby}}
	for seed := range uint64(500) {
		plan := NewRunner(options).plan(seed)
		assert.False(t, plan.Cascade || plan.BusyCheckpointers, plan)
		assert.False(t, slices.ContainsFunc(plan.Steps, func(s Step) bool { return s.Target == SecondStandby }), plan)
	}
	options.Nodes = 2
	assert.Empty(t, NewRunner(options).plan(1).Troubles, "one of two nodes is never absent")
	assert.Equal(t, []string{absentStandby}, options.Troubles)
}

func TestTheNightFillsOnlyADiskThatOneServerWouldNotFill(t *testing.T) {
	night := func(troubles ...string) int {
		return Plan{Troubles: troubles}.nightRounds() * outageSegments * segmentMB
	}
	assert.Zero(t, night(confTemplate))
	assert.Greater(t, night(absentStandby), 32)
	assert.Greater(t, night(absentArchive), 32)
	assert.Greater(t, night(fullDisks, absentStandby), freeOnFullDiskMB)
	assert.Less(t, night(fullDisks, absentArchive), freeOnFullDiskMB/4)
	assert.Less(t, night(fullDisks, absentConsumer), freeOnFullDiskMB/4)
	assert.Greater(t, night(absentConsumer), 1024)
	assert.Less(t, night(absentConsumer), smallDiskMB/4)

	plan := Plan{Troubles: []string{fullDisks}, Steps: []Step{{Kind: stepWriteWAL, Amount: 200}}}
	assert.Equal(t, mostOnFullDisks, plan.fitted(3).Steps[0].Amount)
}

func TestTroublesGetTheirCluster(t *testing.T) {
	plain := lab.Config{Init: true, PGConf: archiveSettings()}
	config := Random(Plan{Troubles: []string{absentConsumer}}).Needs.on(plain)
	assert.Equal(t, Shape{Nodes: 3, KeepList: "strict", SmallDisks: true, Logical: true}, shapeOf(config))
	assert.Equal(t, "on", config.PGConf["archive_mode"])
	assert.Equal(t, Shape{Nodes: 3, KeepList: "strict"}, shapeOf(plain), "the next run is not affected")
}

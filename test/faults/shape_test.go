package faults

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"pgsqlms/test/lab"
)

func TestWhatNeedsASecondStandbyIsLeftOutAndNamed(t *testing.T) {
	_, leftOut := Shape{Nodes: 2}.Playable(Catalogue())
	assert.Equal(t, []string{"F10", "F11", "F13", "F22", "F23", "F26", "F30", "F31", "F32", "F33", "F34", "F35", "F36",
		"F37", "F45", "F46"}, leftOut)
	kept, _ := Shape{Nodes: 3}.Playable(Catalogue())
	assert.Equal(t, IDs(Catalogue()), IDs(kept))
}

func TestStepsOfAKeptListNeedOne(t *testing.T) {
	assert.False(t, comesBy(Shape{Nodes: 3}, "monitor-list kill"))
	assert.True(t, comesBy(Shape{Nodes: 3, KeepList: "strict"}, "monitor-list kill"))
}

func TestEitherOfTwoNodesMayBeFencedAfterACut(t *testing.T) {
	cut := []done{{Kind: stepCut, Target: FirstStandby, Node: "n2", Primary: "n1"}}
	assert.Equal(t, 1, Plan{}.allowance([]string{"n1", "n2"}, cut).Fencings["n1"])
	assert.Zero(t, Plan{}.allowance([]string{"n1", "n2", "n3"}, cut).Fencings["n1"])
}

func TestAScenarioGetsTheClusterThatItNeeds(t *testing.T) {
	needs := Shape{Nodes: 5, KeepList: "prefer"}
	assert.Equal(t, Shape{Nodes: 5, KeepList: "prefer", HostList: true, Manual: true},
		shapeOf(needs.on(lab.Config{HostList: true})))
	strict := lab.Config{Nodes: 2, Params: map[string]string{"sync": "strict"}}
	assert.Equal(t, Shape{Nodes: 5, KeepList: "strict", Manual: true}, shapeOf(needs.on(strict)))
	assert.Equal(t, strict, Shape{}.on(strict))
	extras := Shape{WALVolume: true, OtherSite: true}.on(strict)
	assert.Equal(t, extras, Shape{}.on(extras), "NeedsAsync adds to Needs")
}

func TestNoPrimaryGoesAloneWithStrict(t *testing.T) {
	_, leftOut := Shape{Nodes: 3, KeepList: "strict"}.Playable(Catalogue())
	assert.Equal(t, []string{"F33", "F34"}, leftOut)
}

func TestAPersonHelpsOnlyWhereNothingRepairs(t *testing.T) {
	made := lab.Config{Init: true}
	assert.Equal(t, made, inMode(Shape{KeepList: "strict"}.on(made), Sync), "the defaults of init are not spelled out")
	assert.Equal(t, Shape{Nodes: 3, KeepList: "strict"}, shapeOf(made))
	assert.Equal(t, Shape{Nodes: 3, KeepList: "prefer"}, shapeOf(Shape{KeepList: "prefer"}.on(made)))
	assert.Equal(t, Shape{Nodes: 3}, shapeOf(inMode(made, Async)))
	assert.True(t, shapeOf(made).unaided())
	assert.False(t, shapeOf(Shape{NoRepair: true}.on(made)).unaided())
	assert.False(t, shapeOf(Shape{Manual: true}.on(made)).unaided())
}

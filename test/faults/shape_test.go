package faults

import (
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestWhatNeedsASecondStandbyIsLeftOutAndNamed(t *testing.T) {
	_, leftOut := Shape{Nodes: 2}.Playable(Catalogue())
	assert.Equal(t, []string{"F10", "F11", "F13", "F22", "F23", "F26"}, leftOut)
	kept, _ := Shape{Nodes: 3}.Playable(Catalogue())
	assert.Equal(t, IDs(Catalogue()), IDs(kept))
}

func TestStepsOfAKeptListNeedOne(t *testing.T) {
	assert.False(t, comesBy(Shape{Nodes: 3}, "monitor-list kill"))
	assert.True(t, comesBy(Shape{Nodes: 3, KeepList: "strict"}, "monitor-list kill"))
}

func TestEitherOfTwoNodesMayBeFencedAfterACut(t *testing.T) {
	cut := []done{{Step: Step{Kind: stepCut, Target: FirstStandby}, Node: "n2", Primary: "n1"}}
	assert.Equal(t, 1, Plan{}.allowance([]string{"n1", "n2"}, cut).Fencings["n1"])
	assert.Zero(t, Plan{}.allowance([]string{"n1", "n2", "n3"}, cut).Fencings["n1"])
}

package topology

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"pgsqlms/internal/election"
)

func TestFlawsWeighMoreThanPriorities(t *testing.T) {
	library, slot, slots := Flaws{MissingLibrary: 1}, Flaws{MissingSlot: 1}, Flaws{MissingSlot: 2}
	for name, c := range map[string]struct {
		a, b  Flaws
		bLags bool
		first string
	}{
		"both are sound":              {first: "a"},
		"one is sound":                {a: slot, first: "b"},
		"the same flaw":               {a: library, b: library, first: "a"},
		"a lesser flaw":               {a: library, b: slots, first: "b"},
		"fewer of a kind":             {a: slots, b: slot, first: "b"},
		"the sound one lags too much": {a: library, bLags: true, first: "a"},
	} {
		nodes := Topology{{Name: "a", Priority: 10, Flaws: c.a}, {Name: "b", Flaws: c.b}, {Name: "primary"}}
		if c.bLags {
			nodes = nodes.HealthyRanks(map[string]int{"b": election.ScoreNotReady})
		}
		priority := nodes.Priorities()
		assert.NotEqual(t, priority["a"], priority["b"], name)
		assert.Equal(t, c.first == "a", priority["a"] > priority["b"], name)
	}
	alike := Topology{{Name: "a", Flaws: slot}, {Name: "b", Flaws: slot}, {Name: "voter", OnlyVotes: true}}
	assert.Empty(t, alike.Priorities())
}

func TestACascadingStandbyOutranksOnlyFlawedOnes(t *testing.T) {
	library := Flaws{MissingLibrary: 1}
	for name, c := range map[string]struct {
		others   []Node
		own      Node
		outranks bool
	}{
		"its upstream is sound": {others: []Node{{Name: "b"}}},
		"its upstream is not":   {others: []Node{{Name: "b", Flaws: library}}, outranks: true},
		"another one is sound":  {others: []Node{{Name: "b", Flaws: library}, {Name: "d"}}},
		"it has the flaw, too":  {others: []Node{{Name: "b", Flaws: library}}, own: Node{Flaws: library}},
		"it is banned":          {others: []Node{{Name: "b", Flaws: library}}, own: Node{BannedBy: "x"}},
		"it has nosync":         {others: []Node{{Name: "b", Flaws: library}}, own: Node{NoSync: true}},
		"it has copied no slot": {
			others: []Node{{Name: "b", Flaws: Flaws{NearlyFullVolume: 1}}}, own: Node{Flaws: Flaws{MissingSlot: 1}},
			outranks: true,
		},
		"the sound one cascades": {
			others: []Node{{Name: "b", Flaws: library}, {Name: "d", Upstream: "b"}}, outranks: true,
		},
	} {
		c.own.Name, c.own.Upstream = "c", "b"
		nodes := append(Topology{{Name: "a"}, c.own}, c.others...)
		assert.Equal(t, c.outranks, nodes.OutranksDirectStandbys("c", "a"), name)
	}
}

func TestTheAttributeOfTheFlaws(t *testing.T) {
	flaws := Flaws{MissingLibrary: 1, MissingSlot: 2}
	assert.Equal(t, "library:1,slot:2", flaws.String())
	assert.Equal(t, flaws, parseFlaws("newer:3,library:1,locale:-1,slot:2,"))
}

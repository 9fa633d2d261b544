package faults

import (
	"slices"

	"pgsqlms/metadata"
)

// Shape is what a cluster is like, as far as that decides which scenarios can be played on it.
type Shape struct {
	Nodes    int
	KeepList string // the agent's parameter sync
}

func (s Shape) pair() bool { return s.Nodes == 2 }

// waitsForReturn says that nobody confirms a commit until a lost node is back.
func (s Shape) waitsForReturn(mode Mode) bool {
	return s.oneConfirmer(mode) && s.KeepList != metadata.SyncPrefer
}

// oneConfirmer says that commits wait for one node, as long as the primary does not go on alone.
func (s Shape) oneConfirmer(mode Mode) bool { return s.pair() && mode == Sync }

// threeNodes is Fault.Fits for a scenario that needs a second standby.
func threeNodes(s Shape, _ string) bool { return !s.pair() }

// Playable leaves the scenarios and variants that fit, and names the scenarios of which nothing does.
func (s Shape) Playable(all []Fault) (kept []Fault, leftOut []string) {
	for _, f := range all {
		fits := func(variant string) bool { return f.Fits == nil || f.Fits(s, variant) }
		whole := len(f.Variants) == 0 && fits("")
		f.Variants = slices.DeleteFunc(slices.Clone(f.Variants), func(v string) bool { return !fits(v) })
		if whole || len(f.Variants) > 0 {
			kept = append(kept, f)
		} else {
			leftOut = append(leftOut, f.ID)
		}
	}
	return kept, leftOut
}

// shape is that of the cluster on which it is played.
func (p *Play) shape() Shape {
	return Shape{Nodes: len(p.nodes()), KeepList: p.stand.config.Params[metadata.Sync]}
}

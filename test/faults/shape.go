package faults

import (
	"cmp"
	"fmt"
	"slices"

	"pgsqlms/metadata"
	"pgsqlms/test/lab"
)

// Shape is what a cluster is like, as far as that decides which scenarios can be played on it.
type Shape struct {
	Nodes    int
	KeepList string // the agent's parameter sync
	// As in lab.Config.
	HostList, WALVolume, OtherSite bool
}

// on is the configuration of a run's cluster with what a scenario needs of it.
func (s Shape) on(c lab.Config) lab.Config {
	c.Nodes, c.HostList = cmp.Or(s.Nodes, c.Nodes), s.HostList || c.HostList
	c.WALVolume, c.OtherSite = s.WALVolume, s.OtherSite
	if s.KeepList != "" && c.Params[metadata.Sync] == "" {
		c.Params = map[string]string{metadata.Sync: s.KeepList}
	}
	return c
}

func shapeOf(c lab.Config) Shape {
	return Shape{Nodes: cmp.Or(c.Nodes, 3), KeepList: c.Params[metadata.Sync], HostList: c.HostList, WALVolume: c.WALVolume, OtherSite: c.OtherSite}
}

func (s Shape) String() string {
	text := fmt.Sprintf("%d nodes", s.Nodes)
	if s.KeepList != "" {
		text += ", sync=" + s.KeepList
	}
	if s.HostList {
		text += ", a host list"
	}
	if s.WALVolume {
		text += ", a volume for pg_wal"
	}
	if s.OtherSite {
		text += ", another site"
	}
	return text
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

// mayGoAlone is Fault.Fits for a scenario with three nodes whose primary goes on alone.
func mayGoAlone(s Shape, _ string) bool { return !s.pair() && s.KeepList != metadata.SyncStrict }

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
func (p *Play) shape() Shape { return shapeOf(p.stand.config) }

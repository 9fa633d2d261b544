package faults

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"pgsqlms/internal/resource/topology"
	"pgsqlms/metadata"
	"pgsqlms/test/lab"
)

// Shape is what a cluster is like, as far as that decides which scenarios can be played on it.
type Shape struct {
	Nodes    int
	KeepList string // the agent's parameter sync
	// As in lab.Config.
	HostList, WALVolume, OtherSite bool
	// SmallDisks are data disks of smallDiskMB. Logical is wal_level = logical.
	SmallDisks, Logical bool
	// Manual is the manual setup in place of init's. NoRepair is init's with repair=off.
	Manual, NoRepair bool
}

// on is the configuration of a run's cluster with what a scenario needs of it.
func (s Shape) on(c lab.Config) lab.Config {
	c.Nodes, c.HostList = cmp.Or(s.Nodes, c.Nodes), s.HostList || c.HostList
	c.WALVolume, c.OtherSite = c.WALVolume || s.WALVolume, c.OtherSite || s.OtherSite
	c.Init = c.Init && !s.Manual
	if c.Params[metadata.Sync] == "" && s.KeepList != "" && s.KeepList != shapeOf(c).KeepList {
		c = withParam(c, metadata.Sync, s.KeepList)
	}
	if s.NoRepair && c.Init {
		c = withParam(c, metadata.Repair, metadata.RepairOff)
	}
	return s.withStorage(c)
}

func (s Shape) withStorage(c lab.Config) lab.Config {
	if s.SmallDisks {
		c.DiskSize = smallDiskMB * megabyte
	}
	if s.Logical {
		conf := map[string]string{}
		maps.Copy(conf, c.PGConf)
		conf["wal_level"] = "logical"
		c.PGConf = conf
	}
	return c
}

// inMode is a configuration for a mode. In the manual setup that is a setting, which is changed while the cluster runs.
func inMode(c lab.Config, mode Mode) lab.Config {
	if c.Init && mode == Async {
		return lab.Asynchronous(c)
	}
	return c
}

func withParam(c lab.Config, name, value string) lab.Config {
	params := map[string]string{}
	maps.Copy(params, c.Params)
	params[name] = value
	c.Params = params
	return c
}

func shapeOf(c lab.Config) Shape {
	s := Shape{
		Nodes: cmp.Or(c.Nodes, 3), KeepList: c.Params[metadata.Sync], HostList: c.HostList, WALVolume: c.WALVolume,
		OtherSite: c.OtherSite, Manual: !c.Init, NoRepair: c.Params[metadata.Repair] == metadata.RepairOff,
		SmallDisks: c.DiskSize != 0, Logical: c.PGConf["wal_level"] == "logical",
	}
	switch {
	case s.KeepList == lab.SyncOff:
		s.KeepList = ""
	case s.KeepList == "" && c.Init:
		s.KeepList = topology.AutoSyncWith(s.Nodes)
	}
	return s
}

// unaided says that the cluster is to come back without a person.
func (s Shape) unaided() bool { return !s.Manual && !s.NoRepair }

// clientNetwork says that the virtual IP has an interface of its own. In the manual setup the standbys stream through
// that address.
func (s Shape) clientNetwork() bool { return !s.Manual && !s.HostList }

func (s Shape) String() string {
	text := fmt.Sprintf("%d nodes, made by init", s.Nodes)
	if s.Manual {
		text = fmt.Sprintf("%d nodes, set up manually", s.Nodes)
	}
	if s.NoRepair {
		text += ", repair=off"
	}
	if s.KeepList != "" {
		text += ", sync=" + s.KeepList
	}
	if s.HostList {
		text += ", a host list"
	}
	if s.WALVolume {
		text += ", a volume for pg_wal"
	}
	if s.SmallDisks {
		text += ", small disks"
	}
	if s.Logical {
		text += ", wal_level=logical"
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

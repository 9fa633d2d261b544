package main

import (
	"cmp"
	"fmt"
	"os"
	"strings"
	"time"

	"pgsqlms/metadata"
	"pgsqlms/test/lab"
)

// configOf is the lab that an agent is measured in. This agent's cluster is made by init.
func (o options) configOf(a agent) lab.Config {
	c := o.manualConfigOf(a)
	if c.Init = a.ours(); !o.sync {
		return asynchronous(c)
	}
	return c
}

// quickStartToken is the one that init chooses for virtual machines.
const quickStartToken = 3 * time.Second

// manualConfigOf is the same with the lab's own setup, which is alike for all systems.
func (o options) manualConfigOf(a agent) lab.Config {
	c := lab.Config{Name: o.name, Suite: o.suite, Agent: a.Path, Sync: o.sync,
		ReadyTimeout: 3 * time.Minute} // how long it takes is no figure
	if name, value, set := strings.Cut(a.Param, "="); set {
		c.Params = map[string]string{name: value}
	}
	if a.underLoad() {
		c.Token, c.PGConf = quickStartToken, a.confUnderLoad(o.loadMB)
	}
	if a.Settings == production {
		c.Packages = []string{backRestPackage}
	}
	if a.Path == lab.AgentPAF {
		c.FenceReboot = -1 // see rebuildIfOff
	}
	if a.Settings != equal {
		return c
	}
	c.Ops = atOurIntervals(lab.RecommendedOps(a.Path))
	c.ExactToken = true
	// Corosync forms a membership without a dead node after its token and a consensus of 1.2 times that.
	c.Token = time.Duration(float64(o.detection) / 2.2).Truncate(time.Millisecond)
	// Patroni wants loop_wait + 2 * retry_timeout to be at most the ttl.
	c.Patroni = lab.PatroniConfig{TTL: o.detection, LoopWait: time.Second,
		RetryTimeout: ((o.detection - time.Second) / 2).Truncate(time.Second)}
	return c
}

// asynchronous is a lab whose commits wait for no standby.
func asynchronous(c lab.Config) lab.Config {
	if c.Sync = false; c.Init {
		return lab.Asynchronous(c)
	}
	return c
}

// atOurIntervals has the monitors run as often as this agent's, and leaves the rest of an agent's own operations as it
// is.
func atOurIntervals(ops []lab.Op) []lab.Op {
	for i, op := range ops {
		if op.Name == "monitor" {
			ops[i].Interval = lab.MonitorInterval(lab.RecommendedOps(metadata.Name), cmp.Or(op.Role, "Unpromoted"))
		}
	}
	return ops
}

// confUnderLoad returns PostgreSQL's settings for so many MB of dirty buffers, and for the archive if there is one.
func (a agent) confUnderLoad(mb int) map[string]string {
	conf := map[string]string{}
	if a.Settings == production {
		conf = backRestSettings()
	}
	conf["shared_buffers"] = fmt.Sprintf("%dMB", sharedBuffers(mb))
	return conf
}

// heavyConf lets so many MB of buffers become dirty and stay so: nothing but the agents makes a checkpoint.
func heavyConf(mb int) map[string]string {
	return map[string]string{
		"shared_buffers":        fmt.Sprintf("%dMB", sharedBuffers(mb)),
		"checkpoint_timeout":    "1d",
		"max_wal_size":          "64GB",
		"bgwriter_lru_maxpages": "0",
	}
}

func sharedBuffers(mb int) int { return mb + mb/4 + 512 }

// largest is the most that one of the heavy things makes dirty.
func (o options) largest() int { return max(o.dirtyMB, o.loadMB, o.backlogMB) }

// enoughMemory refuses what would have the kernel kill somebody: three nodes' buffers, and as much again for the files.
func enoughMemory(mb int, meminfo string) error {
	var available int
	for line := range strings.Lines(meminfo) {
		if _, err := fmt.Sscanf(line, "MemAvailable: %d kB", &available); err == nil {
			break
		}
	}
	want := 3 * sharedBuffers(mb) * 3 / 2
	if available/1024 < want {
		return fmt.Errorf("%d MB of memory are available, and %d MB of dirty buffers on three nodes want %d MB: give "+
			"a smaller -dirty-mb",
			available/1024, mb, want)
	}
	return nil
}

func meminfo() string {
	text, err := os.ReadFile("/proc/meminfo")
	if err != nil {
		return ""
	}
	return string(text)
}

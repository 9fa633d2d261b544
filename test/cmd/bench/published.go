package main

import (
	"flag"
	"fmt"

	"pgsqlms/test/lab"
)

// samples says how often each thing is measured in a turn.
type samples map[string]int

// publishedComparisons are those of docs/performance.md. The systems of each are measured under the same conditions.
// Switchovers alternate between two nodes, of which one may be the DC, so those that are judged have an even number.
var publishedComparisons = []struct {
	peers    string // what follows this agent in -agents
	settings string
	cpus     []int
	samples  samples
}{
	{"," + lab.AgentPAF + "," + lab.AgentPatroni, recommended, []int{100},
		samples{
			whatIdle: 5, whatSwitchover: 3, whatKillPG: 3, whatKillNode: 3, whatWatchdog: 3, whatIPMI: 3, whatRepair: 3,
		}},
	{"," + lab.AgentPatroni, equal, []int{100, 25}, samples{whatSwitchover: 6}},
}

// choosePublished makes the options those of publishedComparisons, with this agent's file. It refuses the flags that it
// would ignore.
func (o *options) choosePublished(file string, flags *flag.FlagSet) error {
	given := map[string]bool{}
	flags.Visit(func(f *flag.Flag) { given[f.Name] = true })
	for _, name := range []string{"agents", "settings", "cpu", "detection", "swap"} {
		if given[name] {
			return fmt.Errorf("-%s cannot be combined with -published", name)
		}
	}
	if !given["what"] {
		o.what = everything
	}
	if !given["n"] {
		o.n = 1
	}
	o.detection, o.published = leastTTL, map[string]samples{}
	for _, c := range publishedComparisons {
		agents, err := agentsOf(file+c.peers, c.settings, o.suite, c.cpus)
		if err != nil {
			return err
		}
		for _, a := range agents {
			o.agents, o.published[a.Name] = append(o.agents, a), c.samples
		}
	}
	return nil
}

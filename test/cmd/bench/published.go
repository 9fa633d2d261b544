package main

import (
	"flag"
	"fmt"
	"maps"
	"slices"
	"strings"

	"pgsqlms/test/lab"
)

// samples says how often each thing is measured in a turn.
type samples map[string]int

// publishedComparisons are those of docs/performance.md and of the targets. The systems of each are measured under
// the same conditions. Switchovers alternate between two nodes, of which one may be the DC, so those that are judged
// have an even number. Of two numbers for the same system, the later one counts.
var publishedComparisons = []struct {
	peers    string // what follows this agent in -agents
	settings string
	cpus     []int
	samples  samples
}{
	{"," + lab.AgentPatroni, production, []int{100}, samples{
		whatIdle: 5, whatSwitchover: 6, whatKillPG: 5, whatKillNode: 5, whatWatchdog: 5, whatBMC: 3, whatIPMI: 3,
	}},
	{"," + lab.AgentPatroni, loaded, []int{100}, samples{
		whatSwitchover: 6, whatKillPG: 5, whatKillNode: 5, whatWatchdog: 5,
	}},
	{"", recommended, []int{100}, samples{
		whatSwitchover: 4, whatKillNode: 3,
		whatSwitchoverSlow: 4, whatKillNodeSlow: 3, whatSwitchoverHung: 4, whatKillNodeHung: 3,
		whatKillNodeCrowd: 5, whatKillNodePool: 5, whatSwitchoverPool: 5, whatRestartPool: 5, whatLarge: 1,
	}},
	{"," + lab.AgentPatroni, recommended, []int{100}, samples{whatRepair: 3}},
	{"," + lab.AgentPatroni, equal, []int{100}, samples{whatSwitchover: 4, whatKillNode: 3}},
	{"," + lab.AgentPatroni, equal, []int{25}, samples{whatSwitchover: 6}},
	{"," + lab.AgentHand, recommended, []int{100}, samples{whatThroughput: 5}},
}

// publishedRepairMB is the size of the database that is repaired.
const publishedRepairMB = "5000"

// choosePublished makes the options those of publishedComparisons, with this agent's file. It refuses the flags that it
// would ignore.
func (o *options) choosePublished(file, settings string, flags *flag.FlagSet) error {
	given := map[string]bool{}
	flags.Visit(func(f *flag.Flag) { given[f.Name] = true })
	for _, name := range []string{"agents", "cpu", "detection", "swap"} {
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
	if !given["repair-mb"] {
		if err := flags.Set("repair-mb", publishedRepairMB); err != nil {
			return err
		}
	}
	if !given["settings"] {
		settings = strings.Join(allSettings, ",")
	}
	return o.addPublished(file, strings.Split(settings, ","))
}

// addPublished adds the agents and the samples of the comparisons with some settings.
func (o *options) addPublished(file string, settings []string) error {
	if len(among(allSettings, settings)) < len(settings) {
		return fmt.Errorf("-settings %q: want some of %s", settings, strings.Join(allSettings, ", "))
	}
	o.detection, o.published = leastTTL, map[string]samples{}
	for _, c := range publishedComparisons {
		if !slices.Contains(settings, c.settings) {
			continue
		}
		agents, err := agentsOf(file+c.peers, c.settings, o.suite, c.cpus)
		if err != nil {
			return err
		}
		for _, a := range agents {
			if o.published[a.Name] == nil {
				o.agents, o.published[a.Name] = append(o.agents, a), samples{}
			}
			maps.Copy(o.published[a.Name], c.samples)
		}
	}
	return nil
}

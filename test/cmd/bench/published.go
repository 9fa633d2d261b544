package main

import (
	"flag"
	"fmt"
	"slices"

	"pgsqlms/test/lab"
)

// comparison is a set of systems that are measured under the same conditions.
type comparison struct {
	peers    string // what follows this agent in -agents
	settings string
	cpu      int
	what     []string
}

// publishedComparisons are those of docs/performance.md.
var publishedComparisons = []comparison{
	{"," + lab.AgentPAF + "," + lab.AgentPatroni, recommended, 100, slices.Concat(light, repairs)},
	{"", migrated, 100, []string{whatSwitchover}},
	{"," + lab.AgentPatroni, equal, 100, []string{whatSwitchover, whatKillPG, whatKillNode}},
	{"," + lab.AgentPatroni, equal, 25, []string{whatSwitchover, whatKillPG}},
}

// choosePublished makes the options those of publishedComparisons, with this agent's file. It refuses the flags that it would ignore.
func (o *options) choosePublished(file string, flags *flag.FlagSet) (err error) {
	flags.Visit(func(f *flag.Flag) {
		if slices.Contains([]string{"what", "agents", "settings", "cpu", "detection"}, f.Name) {
			err = fmt.Errorf("-%s cannot be combined with -published", f.Name)
		}
	})
	if err != nil {
		return err
	}
	o.what, o.detection, o.only = slices.Concat(light, repairs), leastTTL, map[string][]string{}
	for _, c := range publishedComparisons {
		agents, err := agentsOf(file+c.peers, c.settings, o.suite, []int{c.cpu})
		if err != nil {
			return err
		}
		for _, a := range agents {
			o.agents, o.only[a.Name] = append(o.agents, a), c.what
		}
	}
	return nil
}

// measures reports whether what applies to an agent.
func (o options) measures(a agent, what string) bool {
	only, limited := o.only[a.Name]
	return a.can(what) && (!limited || slices.Contains(only, what))
}

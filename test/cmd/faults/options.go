package main

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"pgsqlms/metadata"
	"pgsqlms/test/faults"
	"pgsqlms/test/lab"
)

type options struct {
	faults     []faults.Fault
	named      []string // those that were asked for by name; none for all
	agents     []string
	modes      []faults.Mode
	keepList   string
	nodes      int
	rounds     int
	seed       uint64
	every      time.Duration
	wish       string
	monitor    time.Duration
	size       faults.Size
	variant    string
	runs       int
	length     time.Duration
	failpoints string
	json       string
	evidence   string
	suite      string
	restToken  bool
	hostList   bool
	manual     bool
	name       string
	list       bool
	brief      bool
	troubles   []string // of every random run; nil for those of its seed
}

// comparing says that PAF takes part: what it does wrong is a result, and no failure of the run.
func (o options) comparing() bool {
	return slices.Contains(o.agents, lab.AgentPAF)
}

// random says that chance draws the faults.
func (o options) random() bool { return o.runs != 0 || o.length != 0 }

func parse(args []string, stderr io.Writer) (options, error) {
	var o options
	var agents, mode string
	flags := flag.NewFlagSet("faults", flag.ContinueOnError)
	flags.SetOutput(stderr)
	flags.Usage = func() {
		fmt.Fprintln(stderr, "usage: faults [flags] [F1 F2 ...]     scenarios with these names, or all of them")
		flags.PrintDefaults()
	}
	flags.IntVar(&o.rounds, "n", 1, "how often each scenario is played in each mode")
	flags.StringVar(&mode, "mode", "both", "sync, async or both")
	flags.Uint64Var(&o.seed, "seed", 0,
		"what chance begins with, and which variant of a scenario is the first; 0: the clock's")
	flags.StringVar(&agents, "agents", "bin/pgsqlms",
		"comma-separated: files, or "+lab.AgentPAF+" for PAF's from the Debian package")
	flags.StringVar(&o.variant, "variant", "", "only those variants of the scenarios whose name contains this")
	flags.IntVar(&o.runs, "runs", 0, "the random mode: so many runs, each with a seed of its own, the first with -seed")
	flags.DurationVar(&o.length, "for", 0, "the random mode: begin no further run after this time")
	flags.Func("troubles", "the random mode: comma-separated `names` in place of those that the seed draws, or "+
		faults.NoTroubles+"; -list has them", func(list string) (err error) {
		o.troubles, err = faults.ParseTroubles(list)
		return err
	})
	flags.StringVar(&o.failpoints, "failpoints", "bin/pgsqlms-failpoint", "the agent built with -tags failpoint, for "+
		faults.StepsID)
	flags.StringVar(&o.json, "json", "", "write the result to this file")
	flags.StringVar(&o.evidence, "evidence", "",
		"keep what failed below this directory (default: a new one in the temporary directory)")
	flags.BoolVar(&o.list, "list", false, "tell what scenarios and troubles there are")
	o.clusterFlags(flags)
	o.sizeFlags(flags)
	if err := flags.Parse(args); err != nil {
		return o, err
	}
	if err := o.checkBounds(flags.NArg()); err != nil {
		return o, err
	}
	if o.seed == 0 {
		o.seed = uint64(time.Now().UnixNano()) % 1_000_000
	}
	var err error
	o.named = flags.Args()
	if o.faults, err = faults.Choose(o.named); err != nil {
		return o, err
	}
	if o.modes, err = modesOf(mode); err != nil {
		return o, err
	}
	if o.keepList != "" {
		o.modes = []faults.Mode{faults.Sync}
	}
	if o.agents, err = agentsOf(agents); err != nil {
		return o, err
	}
	o.manual = o.manual || !slices.ContainsFunc(o.agents, func(agent string) bool { return agent != lab.AgentPAF })
	if !o.manual && o.monitor != time.Second {
		return o, fmt.Errorf("-monitor %s: init sets its own interval; add -manual", o.monitor)
	}
	if o.troubles != nil && (!o.random() || o.manual || o.comparing()) {
		return o, errors.New("-troubles needs -runs or -for, and the cluster that init makes")
	}
	return o, nil
}

func (o *options) clusterFlags(flags *flag.FlagSet) {
	flags.BoolVar(&o.manual, "manual", false,
		"the manual setup, where the runner rebuilds nodes, and not the cluster that init makes; "+lab.AgentPAF+
			" always has it")
	flags.StringVar(&o.keepList, "sync", "", "the agent's parameter sync, "+metadata.SyncStrict+" or "+
		metadata.SyncPrefer+"; replication is synchronous then")
	flags.IntVar(&o.nodes, "nodes", 3, "of the cluster; with 2, scenarios that need a second standby are left out")
	flags.DurationVar(&o.monitor, "monitor", time.Second,
		"interval of the promoted role's monitor, in the manual setup")
	flags.StringVar(&o.wish, "sync-standbys", "", "the agent's parameter sync_standbys, for the random mode")
	flags.StringVar(&o.suite, "suite", lab.DefaultSuite(), "the Debian release that the nodes run")
	flags.BoolVar(&o.hostList, "host-list", false,
		"no virtual address: standbys and clients find the primary by a list of nodes")
	flags.StringVar(&o.name, "name", "faults", "the lab's name")
	flags.BoolVar(&o.restToken, "rest-token", false,
		"Corosync's token rests sooner, which leaves processors for other labs")
}

func (o *options) sizeFlags(flags *flag.FlagSet) {
	flags.DurationVar(&o.every, "every", faults.DefaultEvery,
		"between two rows of the first writer; more leaves processors for other labs")
	flags.IntVar(&o.size.Switchovers, "switchovers", 20, "how many F18 makes")
	flags.IntVar(&o.size.ReplayMB, "replay", 300, "MB of WAL that F14 leaves to be replayed")
	flags.IntVar(&o.size.WALMB, "wal", 3000, "MB of WAL since the last checkpoint in F24")
	flags.BoolVar(&o.brief, "brief", false,
		"one step of "+faults.StepsID+" a round, and at most 3 switchovers and 600 MB of WAL")
}

// checkBounds looks at the numbers, and at what cannot be asked for together.
func (o options) checkBounds(named int) error {
	switch {
	case o.rounds < 1, o.monitor < time.Second, o.size.Switchovers < 1, o.size.ReplayMB < 1, o.size.WALMB < 1:
		return fmt.Errorf("-n, -switchovers, -replay and -wal have to be 1 at least, -monitor 1s")
	case o.random() && (named > 0 || o.runs < 0 || o.length < 0):
		return fmt.Errorf("-runs %d, -for %s: the random mode takes no names of scenarios, and no negative bounds",
			o.runs, o.length)
	case o.every <= 0:
		return fmt.Errorf("-every %s: want more than nothing", o.every)
	case o.nodes < 2:
		return fmt.Errorf("-nodes %d: want 2 at least", o.nodes)
	}
	return lab.CheckName(o.name)
}

// complete settles what is played: F19 as far as it can be, the variants, and that there is anything at all.
func (o *options) complete(ctx context.Context, out io.Writer) error {
	if o.random() {
		return nil
	}
	err := o.withFailpoints(ctx, out)
	if err != nil {
		return err
	}
	if o.faults, err = faults.OnlyVariants(o.faults, o.variant); err != nil {
		return err
	}
	if o.brief {
		o.shorten()
	}
	var leftOut []string
	shape := faults.Shape{Nodes: o.nodes, KeepList: o.keepList, HostList: o.hostList, Manual: o.manual}
	if !o.manual {
		shape.KeepList = cmp.Or(o.keepList, metadata.SyncPrefer)
	}
	if o.faults, leftOut = shape.Playable(o.faults); len(leftOut) > 0 {
		fmt.Fprintf(out, "left out, because they need another -nodes, -sync, -manual or -host-list: %s\n",
			strings.Join(leftOut, " "))
	}
	for _, agent := range o.agents {
		if faults.Plays(o.faultsOf(agent), o.modes, o.rounds) > 0 {
			return nil
		}
	}
	return fmt.Errorf("there is nothing to play of %s in mode %v with %s", strings.Join(faults.IDs(o.faults), " "),
		o.modes, strings.Join(o.agents, ", "))
}

// shorten leaves one play of each kind of fault. The WAL is still more than a crashed primary replays where it was.
func (o *options) shorten() {
	o.size.Switchovers, o.size.WALMB = min(o.size.Switchovers, 3), min(o.size.WALMB, 600)
	for i, f := range o.faults {
		o.faults[i].Every = false
		o.faults[i].Variants = slices.DeleteFunc(slices.Clone(f.Variants), func(v string) bool {
			return slices.Contains(f.FullSize, v)
		})
	}
}

// withFailpoints completes F19 with what the agent's own binary says. Where that cannot be had it is left out, and says
// why; who has asked for it by name is not to believe that it was played.
func (o *options) withFailpoints(ctx context.Context, out io.Writer) error {
	if !slices.ContainsFunc(o.faults, isSteps) {
		return nil
	}
	if o.comparing() {
		fmt.Fprintf(out, "%s is left out for %s, which has no failpoints\n", faults.StepsID, lab.AgentPAF)
	}
	if !slices.ContainsFunc(o.agents, func(agent string) bool { return agent != lab.AgentPAF }) {
		return nil
	}
	names, err := faults.Failpoints(ctx, o.failpoints)
	switch {
	case err == nil:
		o.faults = faults.WithFailpoints(o.faults, o.failpoints, names)
	case slices.ContainsFunc(o.named, func(name string) bool { return strings.EqualFold(name, faults.StepsID) }):
		return fmt.Errorf("%s cannot be played: %w", faults.StepsID, err)
	default:
		fmt.Fprintf(out, "%s is left out: %v\n", faults.StepsID, err)
		o.faults = slices.DeleteFunc(o.faults, isSteps)
	}
	return nil
}

func isSteps(f faults.Fault) bool { return f.ID == faults.StepsID }

// faultsOf are those that are played with an agent: this project's with failpoints is not put in another one's place,
// and PAF has the manual setup and keeps no list.
func (o options) faultsOf(agent string) []faults.Fault {
	if agent != lab.AgentPAF {
		return o.faults
	}
	manual, _ := faults.Shape{Nodes: o.nodes, KeepList: o.keepList, Manual: true}.Playable(o.faults)
	return slices.DeleteFunc(manual, func(f faults.Fault) bool { return isSteps(f) || f.Needs.KeepList != "" })
}

// until is when the random mode begins no further run; the zero time for never.
func (o options) until(now time.Time) time.Time {
	if o.length == 0 {
		return time.Time{}
	}
	return now.Add(o.length)
}

func modesOf(mode string) ([]faults.Mode, error) {
	switch mode {
	case "both":
		return []faults.Mode{faults.Sync, faults.Async}, nil
	case string(faults.Sync), string(faults.Async):
		return []faults.Mode{faults.Mode(mode)}, nil
	}
	return nil, fmt.Errorf("-mode %q: want sync, async or both", mode)
}

func agentsOf(list string) ([]string, error) {
	var agents []string
	for path := range strings.SplitSeq(list, ",") {
		agent, err := lab.FindAgent(path)
		if err != nil {
			return nil, err
		}
		agents = append(agents, agent)
	}
	return agents, nil
}

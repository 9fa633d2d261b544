package main

import (
	"errors"
	"flag"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"pgsqlms/test/lab"
	"pgsqlms/test/scenario"
)

// What can be measured, in the order in which a turn does it: the gentle things first.
const (
	whatIdle            = "idle"
	whatMonitor         = "monitor"
	whatSwitchover      = "switchover"
	whatKillPG          = "kill-pg"
	whatKillNode        = "kill-node"
	whatSwitchoverSlow  = "switchover-slow-archive"
	whatKillNodeSlow    = "kill-node-slow-archive"
	whatSwitchoverHung  = "switchover-hung-archive"
	whatKillNodeHung    = "kill-node-hung-archive"
	whatThroughput      = "pgbench"
	whatSwitchoverLoad  = "switchover-load"
	whatKillPGDirty     = "kill-pg-dirty"
	whatKillNodeClean   = "kill-node-clean"
	whatKillNodeDirty   = "kill-node-dirty"
	whatKillNodeBacklog = "kill-node-backlog"
	whatWatchdog        = "kill-node-watchdog"
	whatBMC             = "kill-node-bmc"
	whatIPMI            = "kill-node-ipmi"
	whatKillNodeCrowd   = "kill-node-1000"
	whatKillNodePool    = "kill-node-pgbouncer"
	whatSwitchoverPool  = "switchover-pgbouncer"
	whatRestartPool     = "restart-pgbouncer"
	whatStopNode        = "stop-node"
	whatInstances       = "instances"
	whatRepair          = "repair"
	whatRejoin          = "rejoin"
	whatLarge           = "large"
)

var (
	// light are the things that one turn does on one cluster, heavy those for which it brings up another one, with
	// memory for what they make dirty.
	light = []string{whatIdle, whatMonitor, whatSwitchover, whatKillPG, whatKillNode}
	heavy = []string{whatSwitchoverLoad, whatKillPGDirty, whatKillNodeClean, whatKillNodeDirty, whatKillNodeBacklog}
	// archives are played on the cluster of the light things, with which they are compared.
	archives       = []string{whatSwitchoverSlow, whatKillNodeSlow, whatSwitchoverHung, whatKillNodeHung}
	onLightCluster = slices.Concat(light, archives, []string{whatThroughput})
	// apart are what needs clusters of its own kind.
	apart = []string{whatStopNode, whatInstances, whatLarge}
	// The quick start has settings for each kind of machine, and only physical ones have a BMC.
	onVirtual, onPhysical = []string{whatWatchdog}, []string{whatBMC, whatIPMI}
	onHosts               = slices.Concat(onVirtual, onPhysical)
	applications          = []string{whatKillNodeCrowd, whatKillNodePool, whatSwitchoverPool, whatRestartPool}
	repairs               = []string{whatRepair, whatRejoin}
	everything            = slices.Concat(onLightCluster, heavy, onHosts, applications, apart, repairs)
)

// groups are the short names for several things.
var groups = map[string][]string{
	"light": light, "archives": archives, "heavy": heavy, "hosts": onHosts, "applications": applications,
	"repairs": repairs, "all": everything,
}

// Settings that an agent is measured with.
const (
	recommended = "recommended" // what its own documentation recommends for a quick failover
	equal       = "equal"       // the same time until a failure is noticed, for all
	loaded      = "loaded"      // the recommended ones with the quick start's token, under load
	production  = "production"  // the same with pgBackRest
)

var allSettings = []string{recommended, equal, loaded, production}

// agent is one of those compared.
type agent struct {
	Name     string `json:"name"`
	Path     string `json:"path"`            // as lab.Config.Agent takes it
	Param    string `json:"param,omitempty"` // NAME=VALUE of its resource
	Settings string `json:"settings"`
	// percent of the machine's processors that its nodes have together from a fault on; 0 for all
	CPU   int    `json:"cpu,omitempty"`
	Suite string `json:"suite,omitempty"` // the Debian release of its nodes, if that is not the lab's own choice
}

func (a agent) underLoad() bool { return a.Settings == loaded || a.Settings == production }

// peer is what another system is called that is measured under the same conditions.
func (a agent) peer(name string) string {
	if a.underLoad() || a.Settings == equal && name != floorName { // by hand nothing is detected
		name += " " + a.Settings
	}
	if a.Suite != "" {
		name += " on " + a.Suite
	}
	if a.CPU > 0 {
		name += fmt.Sprintf(" at %d %%", a.CPU)
	}
	return name
}

// floorName is what the figures of the work by hand are called.
const floorName = "floor"

// can says whether there is such a thing with an agent.
func (a agent) can(what string) bool {
	if slices.Contains(onHosts, what) {
		return a.ours() && a.Settings != equal && a.CPU == 0 && a.Param == ""
	}
	if a.underLoad() && !slices.Contains(light, what) {
		return false
	}
	if a.CPU > 0 && slices.Contains(repairs, what) {
		return false
	}
	return a.has(what)
}

// has says whether there is such a thing with an agent's product.
func (a agent) has(what string) bool {
	if slices.Contains(repairs, what) {
		return a.ours() || a.Path == lab.AgentPatroni && what == whatRepair
	}
	if slices.Contains(applications, what) || what == whatLarge {
		return a.ours() && a.Settings == recommended
	}
	if slices.Contains(archives, what) {
		return a.Settings == recommended && a.Path != lab.AgentHand
	}
	switch a.Path {
	case lab.AgentHand:
		return slices.Contains([]string{whatSwitchover, whatSwitchoverLoad, whatThroughput}, what)
	case lab.AgentPatroni:
		return what != whatMonitor && what != whatInstances && what != whatStopNode
	case lab.AgentShell:
		return what != whatInstances
	default:
		return true
	}
}

type options struct {
	what       []string
	n          int
	repeat     int // 0 unless it is given
	swap       bool
	monitors   int
	agents     []agent
	published  map[string]samples // by the name of an agent; nil without -published
	sooner     time.Duration      // after this no further turn begins
	detection  time.Duration      // of equal settings
	dirtyMB    int
	loadMB     int
	backlogMB  int
	replayMB   int
	repairMB   []int
	largeMB    int
	largeFiles int
	instances  []int
	json       string
	markdown   string
	svg        string
	logs       string
	suite      string
	name       string
	sync       bool
}

func parse(args []string, stderr io.Writer) (options, error) {
	var o options
	var published, what, agents, settings, cpus, instances, repairMB string
	flags := flag.NewFlagSet("bench", flag.ContinueOnError)
	flags.SetOutput(stderr)
	flags.StringVar(&what, "what", "light,repairs", "comma-separated, of "+strings.Join(everything, ", ")+
		"; or light (the first five), archives (the next four), heavy (the five after pgbench), "+
		"hosts (the next three), applications (the next four), repairs (repair and rejoin), all")
	flags.StringVar(&published, "published", "",
		"measure all figures of docs/performance.md, with this file as the agent; -what and -settings choose some of "+
			"them; excludes -agents, -cpu and -detection")
	flags.IntVar(&o.n, "n", 3, "turns for each agent, each on a fresh cluster; 1 with -published")
	flags.IntVar(&o.repeat, "repeat", 0, "samples of each figure in a turn (default 1; -published has its own numbers)")
	flags.BoolVar(&o.swap, "swap", false,
		"measure all files of -agents on one cluster, which the first one makes; for the light figures")
	flags.IntVar(&o.monitors, "monitors", 10, "monitors in each turn, for each role")
	flags.StringVar(&agents, "agents", "bin/pgsqlms,"+strings.Join(lab.PackagedAgents(), ","),
		"comma-separated: files, also as FILE:NAME=VALUE with a parameter, or of "+
			strings.Join(lab.PackagedAgents(), ", ")+" ("+lab.AgentHand+": by hand, the floor)")
	flags.StringVar(&settings, "settings", recommended, "comma-separated: "+strings.Join(allSettings, ", "))
	flags.StringVar(&cpus, "cpu", "100",
		"comma-separated: how many percent of the machine's processors all nodes have together from a fault on")
	flags.DurationVar(&o.detection, "detection", 5*time.Second,
		"with equal settings, how long a lost node is waited for; monitors are run every second")
	flags.DurationVar(&o.sooner, "for", 90*time.Minute, "begin no further turn after this time")
	o.heavyFlags(flags)
	flags.StringVar(&repairMB, "repair-mb", "500,5000", "comma-separated: the sizes of the database in "+whatRepair+
		" and "+whatRejoin+"; each node has a copy")
	flags.StringVar(&instances, "instances", "1,5,10,20", "how many instances on one node")
	o.outputFlags(flags)
	flags.StringVar(&o.suite, "suite", lab.DefaultSuite(), "the Debian release that the nodes run")
	flags.StringVar(&o.name, "name", "bench", "the lab's name")
	flags.BoolVar(&o.sync, "sync", true, "synchronous replication, ANY 1")
	if err := flags.Parse(args); err != nil {
		return o, err
	}
	if flags.NArg() > 0 {
		return o, fmt.Errorf("unexpected argument %q", flags.Arg(0))
	}
	if err := o.bounds(); err != nil {
		return o, err
	}
	var errs [6]error
	o.what, errs[0] = chosen(what)
	if published != "" {
		errs[1] = o.choosePublished(published, settings, flags)
	} else {
		var shares []int
		shares, errs[5] = numbers("cpu", cpus, 5, 100)
		o.agents, errs[1] = agentsOf(agents, settings, o.suite, shares)
	}
	errs[3] = o.detectionIsEqual()
	o.instances, errs[2] = numbers("instances", instances, 1, 20)
	o.repairMB, errs[4] = numbers("repair-mb", repairMB, 20, 1<<20)
	return o, errors.Join(errs[:]...)
}

func (o *options) heavyFlags(flags *flag.FlagSet) {
	flags.IntVar(&o.dirtyMB, "dirty-mb", 2048, "dirty buffers of "+whatKillNodeDirty+", and the clean ones of "+
		whatKillNodeClean+"; less where memory is short")
	flags.IntVar(&o.loadMB, "load-mb", 300,
		"dirty buffers of "+whatSwitchoverLoad+" and of the settings "+loaded+" and "+production)
	flags.IntVar(&o.backlogMB, "backlog-mb", 512, "WAL that the standbys have not replayed in "+whatKillNodeBacklog)
	flags.IntVar(&o.replayMB, "replay-mb", 3072, "WAL that the primary of "+whatKillPGDirty+" has to replay")
	flags.IntVar(&o.largeMB, "large-mb", 5000, "the size of the first database of "+whatLarge+"; 0 for none")
	flags.IntVar(&o.largeFiles, "large-files", 300000, "the files of the second database of "+whatLarge+"; 0 for none")
}

func (o *options) outputFlags(flags *flag.FlagSet) {
	flags.StringVar(&o.json, "json", "", "write all figures to this file, anew after each; the directory is made")
	flags.StringVar(&o.markdown, "markdown", "", "write what is printed to this file, too")
	flags.StringVar(&o.svg, "svg", "", "plot the write gaps of switchover, kill-pg and kill-node to this file")
	flags.StringVar(&o.logs, "logs", "", "keep the nodes' logs of every turn below this directory")
}

// bounds refuses numbers that nothing can be measured with.
func (o options) bounds() error {
	if min(o.n, o.monitors, o.dirtyMB, o.loadMB, o.backlogMB, o.replayMB) < 1 {
		return errors.New("-n, -monitors, -dirty-mb, -load-mb, -backlog-mb, -replay-mb: want at least 1")
	}
	if o.repeat < 0 {
		return fmt.Errorf("-repeat %d: want at least 1", o.repeat)
	}
	if o.detection < 3*time.Second || o.detection%time.Second != 0 {
		return fmt.Errorf("-detection %s: want whole seconds, at least 3: Patroni and etcd take no less", o.detection)
	}
	return nil
}

// leastTTL is what Patroni raises a shorter ttl to by itself, in the Debian releases after 12.
const leastTTL = 20 * time.Second

// detectionIsEqual refuses a comparison in which Patroni would wait longer for a lost node than the others.
func (o options) detectionIsEqual() error {
	raises := !slices.Contains([]string{"bullseye", "bookworm"}, o.suite)
	compared := slices.ContainsFunc(o.agents, func(a agent) bool {
		return a.Path == lab.AgentPatroni && a.Settings == equal
	})
	if raises && compared && o.detection < leastTTL &&
		(slices.ContainsFunc(o.what, losesNode) || slices.Contains(o.what, whatRepair)) {
		return fmt.Errorf("-detection %s: the Patroni of %s waits at least %s for a lost node: give -detection %[3]s",
			o.detection, o.suite, leastTTL)
	}
	return nil
}

// mayWrite says whether what will be measured can be saved.
func (o options) mayWrite() error {
	errs := []error{scenario.MaySave(o.json), scenario.MaySave(o.markdown), scenario.MaySave(o.svg)}
	if o.logs != "" {
		errs = append(errs, os.MkdirAll(o.logs, 0o755))
	}
	return errors.Join(errs...)
}

// numbers reads a list of numbers within bounds.
func numbers(name, list string, least, most int) ([]int, error) {
	var all []int
	for text := range strings.SplitSeq(list, ",") {
		var n int
		if _, err := fmt.Sscan(text, &n); err != nil || n < least || n > most {
			return nil, fmt.Errorf("-%s %q: want numbers from %d to %d", name, text, least, most)
		}
		all = append(all, n)
	}
	return all, nil
}

// chosen gives what is to be measured, in the order of everything.
func chosen(list string) ([]string, error) {
	var names []string
	for name := range strings.SplitSeq(list, ",") {
		switch group, ok := groups[name]; {
		case ok:
			names = append(names, group...)
		case slices.Contains(everything, name):
			names = append(names, name)
		default:
			return nil, fmt.Errorf("-what %q: want some of %s, or of the groups %s", name,
				strings.Join(everything, ", "), strings.Join(slices.Sorted(maps.Keys(groups)), ", "))
		}
	}
	return among(everything, names), nil
}

// among gives those of a list that are chosen, in the list's order.
func among(list, chosen []string) []string {
	var some []string
	for _, name := range list {
		if slices.Contains(chosen, name) {
			some = append(some, name)
		}
	}
	return some
}

// agentsOf are the systems in the order in which they take their turns: all with one share of the processors, then all
// with the next.
func agentsOf(list, settings, suite string, shares []int) ([]agent, error) {
	var agents []agent
	for _, share := range shares {
		for kind := range strings.SplitSeq(settings, ",") {
			if !slices.Contains(allSettings, kind) {
				return nil, fmt.Errorf("-settings %q: want some of %s", kind, strings.Join(allSettings, ", "))
			}
			for named := range strings.SplitSeq(list, ",") {
				a, err := agentOf(named, kind, suite, share)
				if err != nil {
					return nil, err
				}
				switch {
				case !slices.ContainsFunc(agents, func(b agent) bool { return b.Name == a.Name }):
					agents = append(agents, a)
				case a.Path != lab.AgentHand || kind == recommended:
					return nil, fmt.Errorf("-agents: two are called %q", a.Name)
				}
			}
		}
	}
	return agents, nil
}

// agentOf reads one of -agents, as in paf or bin/pgsqlms:after_crash=recover.
func agentOf(named, settings, suite string, share int) (agent, error) {
	path, param, hasParam := strings.Cut(named, ":")
	found, err := lab.FindAgent(path)
	if err != nil {
		return agent{}, err
	}
	a := agent{Path: found, Param: param, Settings: settings, CPU: share % 100}
	if hasParam && (!a.ours() || strings.Index(param, "=") < 1) {
		return agent{}, fmt.Errorf("-agents %q: want FILE:NAME=VALUE", named)
	}
	if suite != lab.DefaultSuite() {
		a.Suite = suite
	}
	name := strings.TrimSpace(filepath.Base(path) + " " + param)
	if found == lab.AgentHand {
		name, a.Settings = floorName, recommended
	}
	a.Name = a.peer(name)
	return a, nil
}

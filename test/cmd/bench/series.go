package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"time"

	"pgsqlms/metadata"
	"pgsqlms/test/lab"
	"pgsqlms/test/scenario"
)

// series is one run of the benchmark: turn after turn, the agents by turns within each.
type series struct {
	options  options
	report   *report
	progress func(string)
}

// run goes on after a turn that failed: an agent that does not recover is a finding, not the end of the comparison.
func (s *series) run(ctx context.Context) error {
	var failures []error
	began := time.Now()
	parts := []struct {
		what []string
		do   func(context.Context, int, []task) []error
	}{{onLightCluster, s.turn}, {[]string{whatStopNode}, s.turn}, {heavy, s.heavyTurn},
		{onVirtual, s.hostsTurn}, {onPhysical, s.hostsTurn}, {applications, s.applicationsTurn},
		{[]string{whatInstances}, s.instancesTurn}, {repairs, s.repairTurns}, {[]string{whatLarge}, s.largeTurns}}
	for turn := 1; turn <= s.options.n; turn++ {
		for _, part := range parts {
			for _, tasks := range s.options.clustersOf(part.what) {
				if time.Since(began) > s.options.sooner {
					s.progress("the time is over: see -for")
					return errors.Join(append(failures, errTime)...)
				}
				failures = append(failures, s.told(turn, tasks[0].agent, part.do(ctx, turn-1, tasks))...)
				s.save()
				if ctx.Err() != nil {
					return ctx.Err()
				}
			}
		}
	}
	return errors.Join(failures...)
}

// told tells of what went wrong in a part of a turn, and gives what of it is a failure of the bench.
func (s *series) told(turn int, a agent, errs []error) []error {
	var failures []error
	for _, err := range errs {
		err = fmt.Errorf("turn %d, %s: %w", turn, a.Name, err)
		s.progress(err.Error())
		if !errors.Is(err, errFinding) {
			failures = append(failures, err)
		}
	}
	return failures
}

// save keeps what was measured so far: a run takes hours, and may not come to its end.
func (s *series) save() {
	if err := s.report.save(s.options); err != nil {
		s.progress("save: " + err.Error())
	}
}

// errTime says that not all turns were played.
var errTime = errors.New("not all turns were played within the time given by -for")

// turn measures light things on a fresh cluster.
func (s *series) turn(ctx context.Context, turn int, tasks []task) []error {
	return s.onClusters(ctx, turn, func(a agent) lab.Config {
		config := s.options.configOf(a)
		if a.Settings == recommended && len(among(archives, s.options.what)) > 0 { // for all systems alike
			config.PGConf = emptyArchiveConf()
		}
		return config
	}, tasks)
}

// heavyTurn measures heavy things on a fresh cluster with memory for them.
func (s *series) heavyTurn(ctx context.Context, turn int, tasks []task) []error {
	if err := enoughMemory(s.options.largest(), meminfo()); err != nil {
		return []error{err}
	}
	return s.onClusters(ctx, turn, func(a agent) lab.Config {
		config := s.options.configOf(a)
		settings := heavyConf(s.options.largest())
		maps.Copy(settings, config.PGConf)
		config.PGConf = settings
		return config
	}, tasks)
}

// cluster is a lab that is up, in one turn.
type cluster struct {
	*lab.Lab
	turn     int              // from 0
	agent    agent            // that is being measured
	corosync *corosyncFigures // nil without corosync
	say      func(string)
	hosts    hosts // zero unless the nodes boot systemd
}

// onClusters brings a cluster up, does the tasks, and takes it down.
func (s *series) onClusters(ctx context.Context, turn int, configOf func(agent) lab.Config, tasks []task) []error {
	return untilDone(ctx, tasks, func(left []task) (done int, err error) {
		err = s.withLab(ctx, turn, left[0], configOf(left[0].agent), func(c *cluster) error {
			for _, one := range left {
				done++
				if err := s.handOver(ctx, c, one.agent); err != nil {
					return err
				}
				if err := s.measure(ctx, c, one); err != nil {
					return err
				}
			}
			return nil
		})
		return done, err
	})
}

// handOver gives a cluster to an agent. After a change of the file, the next monitors replace the old one's background
// processes.
func (s *series) handOver(ctx context.Context, c *cluster, a agent) error {
	before := c.agent
	c.agent = a
	s.report.configured(a, s.report.Settings[before.Name])
	if a.Path == before.Path {
		return nil
	}
	return errors.Join(c.InstallAgent(a.Path), lab.Pause(ctx, calm))
}

// untilDone has a cluster measure what is left, until nothing is. Whatever ends badly takes its cluster with it, and
// not the figures of what comes after it: that gets a fresh one. Where not even the first thing was begun, nothing more
// is tried.
func untilDone[T any](ctx context.Context, what []T, onCluster func(left []T) (done int, err error)) []error {
	var failed []error
	for len(what) > 0 && ctx.Err() == nil {
		done, err := onCluster(what)
		if err != nil {
			failed = append(failed, err)
		}
		if done == 0 {
			break
		}
		what = what[done:]
	}
	return failed
}

// withLab does something with a fresh lab, keeps its logs, and takes it down.
func (s *series) withLab(ctx context.Context, turn int, first task, config lab.Config, do func(*cluster) error) error {
	c := &cluster{turn: turn, agent: first.agent}
	c.say = func(text string) {
		s.progress(fmt.Sprintf("turn %d of %d, %s: %s", turn+1, s.options.n, c.agent.Name, text))
	}
	c.say("bringing the cluster up")
	s.report.loaded(turn+1, c.agent)
	err := replaced(func() (err error) { c.Lab, err = lab.Up(ctx, config, nil); return err },
		func() error { return lab.Down(ctx, config.Name) }, c.say)
	if err != nil {
		return fmt.Errorf("bring the cluster up: %w", err)
	}
	defer func() {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), time.Minute)
		defer cancel()
		if err := c.Down(ctx); err != nil {
			c.say("take the cluster down: " + err.Error())
		}
	}()
	if err = s.complete(ctx, c, first.what); err == nil {
		err = do(c)
	}
	return errors.Join(err, s.keepLogs(c))
}

// complete adds to a fresh lab what its settings, and the first thing that is measured in it, need.
func (s *series) complete(ctx context.Context, c *cluster, what string) (err error) {
	if slices.Contains(onHosts, what) {
		err = c.quickStart(ctx, slices.Contains(onVirtual, what), s.options.loadMB)
	} else {
		err = s.describe(ctx, c)
	}
	if err == nil && c.agent.Settings == production {
		err = c.createRepository(ctx)
	}
	if err == nil && slices.Contains(applications, what) {
		err = c.startPools(ctx)
	}
	return err
}

// replaced brings a lab up. One of that name that is there already was left by a cluster that could not be taken down,
// of this run or of one before; nobody else uses the name, see lab.Reserve.
func replaced(up, down func() error, say func(string)) error {
	err := up()
	if !errors.Is(err, lab.ErrExists) {
		return err
	}
	say(err.Error() + ": it was left there, and is taken away")
	if err := down(); err != nil {
		return err
	}
	return up()
}

// describe notes what decides how soon the system acts.
func (s *series) describe(ctx context.Context, c *cluster) error {
	packages, err := c.Packages()
	if err != nil {
		return err
	}
	s.report.versions(packages)
	if c.Fences() {
		corosync, err := corosyncOf(ctx, c.Lab)
		if err != nil {
			return err
		}
		c.corosync = &corosync
	}
	if c.Config().NoResources {
		return nil
	}
	database, err := c.DatabaseSettings(ctx)
	if err != nil {
		return err
	}
	s.report.configured(c.agent, c.Settings())
	s.report.configured(c.agent, database)
	if c.agent.underLoad() {
		s.report.configured(c.agent, map[string]string{"pgbench": scenario.PgbenchRate + " transactions a second"})
	}
	if c.agent.Settings == production {
		s.report.configured(c.agent, map[string]string{"archive": "pgBackRest, 1 s more for each call"})
	}
	if c.corosync != nil {
		s.report.configured(c.agent, map[string]string{
			"token in effect": seconds(c.corosync.Token), "consensus in effect": seconds(c.corosync.Consensus),
		})
	}
	return nil
}

// keepLogs saves what the nodes logged, also in a turn that went well: only the logs tell why one was slow.
func (s *series) keepLogs(c *cluster) error {
	if s.options.logs == "" {
		return nil
	}
	dir := filepath.Join(s.options.logs,
		fmt.Sprintf("turn%d-%s-%s", c.turn+1, c.agent.Name, time.Now().UTC().Format("150405")))
	return c.CollectLogs(dir)
}

// measure measures one thing, and saves what there is then.
func (s *series) measure(ctx context.Context, c *cluster, t task) error {
	defer s.save()
	if t.what == whatIdle {
		return s.measureIdle(ctx, c, t)
	}
	if t.what == whatThroughput {
		return s.measureThroughput(ctx, c)
	}
	if t.what == whatMonitor {
		c.say("monitor")
		samples, err := monitorCosts(ctx, c.Lab, s.options.monitors)
		for _, sample := range samples {
			sample.Agent, sample.Turn = c.agent.Name, c.turn+1
			s.report.Monitors = append(s.report.Monitors, sample)
		}
		return err
	}
	sample, err := s.play(ctx, c, t)
	s.report.Faults = append(s.report.Faults, sample)
	return err
}

// play injects one fault. What an agent did wrong after its gap was measured is a finding.
func (s *series) play(ctx context.Context, c *cluster, t task) (faultFigures, error) {
	what, rounds := t.what, s.options.samplesOf(t.agent, t.what)
	number := c.turn*rounds + t.round
	c.say(what)
	runner := scenario.Runner{Lab: c.Lab, Settle: settle, Metered: true, Repair: c.Rebuild, CPU: c.agent.CPU,
		Login: c.hosts.login,
		SteadyFrom: func(ctx context.Context) time.Duration {
			return steady(ctx, c.Lab, what, number, s.options.n*rounds)
		}}
	runner.Crowd, runner.CrowdAddress = crowdOf(what)
	if slices.Contains(heavy, what) || slices.Contains(onHosts, what) || c.agent.Path == lab.AgentPAF {
		runner.Settle *= 3
	}
	result, err := runner.Run(ctx, s.options.faultOn(c, what))
	sample := faultSample(what, result, err)
	sample.Agent, sample.Turn = c.agent.Name, number+1
	sample.Corosync, sample.Interval = c.corosync, lookInterval(c.Lab).Seconds()
	c.say(fmt.Sprintf("%s: write gap %s, with default settings %s", what, seconds(sample.Gap),
		seconds(sample.Application.Gap)))
	if err != nil && sample.Measured {
		err = fmt.Errorf("%w: %w", errFinding, err)
	}
	return sample, err
}

// errFinding marks what an agent did wrong after its gap was measured. It ends the cluster, but is no failure of the
// bench.
var errFinding = errors.New("measured, but then")

// faultOn is a fault with what the cluster's agent and settings add to it.
func (o options) faultOn(c *cluster, what string) scenario.Scenario {
	fault := o.fault(c.agent, what)
	if what == whatKillPG && c.agent.underLoad() {
		fault = scenario.KillPostgres() // the load leaves WAL to replay
	}
	if slices.Contains(onPhysical, what) {
		fault = c.hosts.withIPMI(fault, what == whatIPMI)
	}
	if what == whatWatchdog {
		fault.Prepare = scenario.Then(fault.Prepare, func(_ context.Context, p *scenario.Play) error {
			return c.hosts.reader.AwaitLease(p.Primary)
		})
	}
	if c.agent.underLoad() {
		fault = scenario.WithLoad(fault, o.loadMB)
	}
	if c.agent.Settings == production {
		fault = withArchive(fault, archiveSlow)
	}
	if c.agent.ours() {
		fault = longAfterTheLastFault(fault)
	}
	if c.agent.Path == lab.AgentPAF {
		fault.Mend = scenario.Then(fault.Mend, rebuildIfOff)
	}
	return fault
}

// rebuildIfOff replaces the data of a fenced primary before Pacemaker starts on its node. PAF takes a crashed primary
// for a running one, and cannot stop it, so the node would be fenced again after each boot.
func rebuildIfOff(ctx context.Context, p *scenario.Play) error {
	power, err := p.Lab.Power(ctx)
	if err != nil || power[p.Primary].Powered {
		return err
	}
	return p.Lab.Rebuild(ctx, p.Primary)
}

func (a agent) switchover() scenario.Scenario {
	if a.ours() {
		return scenario.SwitchoverByCommand()
	}
	return scenario.Switchover("")
}

func (o options) fault(a agent, what string) scenario.Scenario {
	switchover := a.switchover()
	switch what {
	case whatSwitchover:
		return switchover
	case whatSwitchoverSlow:
		return withArchive(switchover, archiveSlow)
	case whatKillNodeSlow:
		return withArchive(scenario.KillNode(), archiveSlow)
	case whatSwitchoverHung:
		return withArchive(switchover, archiveHung)
	case whatKillNodeHung:
		return withArchive(scenario.KillNode(), archiveHung)
	case whatSwitchoverLoad:
		return scenario.WithLoad(switchover, o.loadMB)
	case whatWatchdog, whatIPMI:
		return scenario.PullCord()
	case whatSwitchoverPool, whatRestartPool:
		return typed(typedBehindPool[what])
	case whatStopNode:
		return scenario.StopNode()
	case whatKillPG:
		return afterCheckpoint(scenario.WithDirty(scenario.KillPostgres(), crashMB))
	case whatKillPGDirty:
		return scenario.WithDirty(scenario.KillPostgres(), o.replayMB)
	case whatKillNodeClean:
		return scenario.WithClean(scenario.KillNode(), o.dirtyMB)
	case whatKillNodeBacklog:
		return scenario.WithBacklog(scenario.KillNode(), o.backlogMB)
	case whatKillNodeDirty:
		return scenario.WithDirty(scenario.KillNode(), o.dirtyMB)
	default:
		return scenario.KillNode()
	}
}

// afterCheckpoint keeps the WAL of earlier rounds out of a crash recovery.
func afterCheckpoint(s scenario.Scenario) scenario.Scenario {
	s.Prepare = scenario.Then(func(ctx context.Context, p *scenario.Play) error {
		_, err := p.Lab.SQL(ctx, p.Primary, "checkpoint")
		return err
	}, s.Prepare)
	return s
}

// crashMB is the WAL that a killed PostgreSQL has to replay at least, unless there is to be much.
const crashMB = 50

// settle bounds the wait for all nodes to stream: an agent may never bring a lost node back, and the gap is known by
// then.
const settle = time.Minute

// slowestMonitor is the longest interval of a monitor that any agent has, see lab.RecommendedOps.
const slowestMonitor = 16 * time.Second

// leastSteady is how long there is writing before any fault. In that time the agent learns of the connections.
const leastSteady = 3 * time.Second

// steady is the writing before the fault. What a crash of PostgreSQL costs hangs on how far away the next look at it
// is: the turns spread over the interval, in the same way for every agent.
func steady(ctx context.Context, l *lab.Lab, what string, turn, turns int) time.Duration {
	if what == whatKillNodeCrowd {
		return leastSteady + largeCrowdSteady
	}
	if !crashes(what) {
		return leastSteady
	}
	interval := lookInterval(l)
	phase := interval * time.Duration(2*turn+1) / time.Duration(2*turns)
	primary, err := l.Primary(ctx)
	if err != nil {
		return leastSteady // the scenario will say so
	}
	began, ok := scenario.MonitoredSince(l, primary)
	if !ok {
		return leastSteady + phase
	}
	return untilPhase(time.Since(began), phase, interval)
}

// lookInterval is how often somebody looks at the primary.
func lookInterval(l *lab.Lab) time.Duration {
	c := l.Config()
	if c.Agent == lab.AgentPatroni {
		return c.Patroni.LoopWait
	}
	if c.Systemd != "" {
		c.Ops = lab.RecommendedOps(metadata.Name)
	}
	return cmp.Or(lab.MonitorInterval(c.Ops, "Promoted"), slowestMonitor)
}

// untilPhase is the time, not below the least, until a monitor that ran first some time ago is at a phase of its
// interval.
func untilPhase(since, phase, interval time.Duration) time.Duration {
	now := (since + leastSteady) % interval
	return leastSteady + (phase-now+interval)%interval
}

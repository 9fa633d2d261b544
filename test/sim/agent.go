package sim

import (
	"bytes"
	"io"
	"strings"
	"time"

	"pgsqlms/internal/agent"
	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/ocf"
	"pgsqlms/metadata"
	"pgsqlms/test/sim/machine"
	"pgsqlms/test/sim/pacemaker"
	"pgsqlms/test/sim/pacemaker/scheduler"
)

// system returns the surroundings of a process.
func (c *cluster) system(p *machine.Process) system.System {
	return system.System{Host: c.of(p.Node).host.For(p), Cluster: c.pacemaker.For(p), Open: c.postgres.Open(p)}
}

// runAction is the real agent, as Pacemaker runs it.
func (c *cluster) runAction(p *machine.Process, action string, environ []string, stderr io.Writer) int {
	c.noteAction(c.of(p.Node), action, environ)
	return int(agent.RunOn(p.Context(), c.system(p), agent.Process{
		Args: []string{action}, Environ: environ, Stdout: io.Discard, Stderr: agentLog{c, p, stderr},
		Started: c.world.Now(), Version: "simulated",
	}))
}

// noteAction tells the checks that an action begins.
func (c *cluster) noteAction(n *node, action string, environ []string) {
	if action == metadata.Monitor {
		n.wasHealthy = c.healthy(n)
		return
	}
	lists := ocf.ParseRequest([]string{action}, environ, c.world.Now()).Notify
	switch action {
	case metadata.Start:
		n.startBegan, n.saidStopped = c.world.Elapsed(), false
	case metadata.Promote:
		n.lackedWAL = !c.holdsAllOf(n, c.nodes)
		c.noteIfAlone(n)
	case metadata.Demote:
		c.noteShutdown(n, lists)
	case metadata.Stop:
		c.noteShutdown(n, lists)
		n.lastStop = lists
		c.noteStop(n)
	case metadata.Notify:
		c.noteCandidate(lists)
	default: // a background process has the lists of the action that has started it
		return
	}
	c.noteTransition(lists)
}

// runBackground is a process that the agent leaves.
func (c *cluster) runBackground(p *machine.Process, argument string, environ []string) int {
	if argument == metadata.RepairProcess {
		c.repairStandby(p, environ)
		return 0
	}
	return c.runAction(p, argument, environ, io.Discard)
}

// agentLog passes a process's standard error on, puts it into the timeline, and looks for a panic.
type agentLog struct {
	cluster *cluster
	process *machine.Process
	next    io.Writer
}

// stackTrace is in what the agent logs of a panic from which it has recovered.
var stackTrace = []byte("runtime/debug.Stack")

func (l agentLog) Write(line []byte) (int, error) {
	if !l.process.Alive() {
		return len(line), nil
	}
	if bytes.Contains(line, stackTrace) {
		l.cluster.violate(Panicked, "%s on %s: %s", l.process.Name, l.process.Node.Name, line)
	}
	if l.cluster.world.Verbose {
		if _, text, logged := strings.Cut(string(line), "]: "); logged {
			l.process.Node.Debugf("  %s: %s", l.process.Name, strings.TrimSpace(text))
		}
	}
	return l.next.Write(line)
}

// checkAction sees the result of each action. It reports a recurring monitor that fails, and so has PostgreSQL stopped,
// although that was healthy all along.
func (c *cluster) checkAction(r pacemaker.Result) {
	if r.Task == scheduler.Stop && r.Code == ocf.Success && !r.Killed {
		c.of(r.Node).saidStopped = true
		c.noteStop(c.of(r.Node)) // the quorum may have come back meanwhile
	}
	if r.Task == scheduler.Promote && r.Code != ocf.Success {
		c.result.FailedActions++
		c.noteReturnToUnfenced(c.of(r.Node))
		c.checkPromotion(r)
		c.checkFirstAttempt(r)
	}
	c.checkStart(r)
	if r.Task != scheduler.Monitor || r.Interval == 0 || r.Killed && !r.TimedOut {
		return
	}
	switch r.Code {
	case ocf.Success, ocf.RunningPromoted, ocf.Degraded, ocf.DegradedPromoted:
		if !r.TimedOut {
			return
		}
	}
	n := c.of(r.Node)
	c.result.FailedActions++
	if n.wasHealthy && !c.harmed(n) && !c.excusesFailure(n, r) {
		c.violate(HealthyStopped, "the monitor on %s has ended with %d after %s: %s", n.Name, r.Code,
			r.Took.Round(time.Millisecond), r.Reason)
	}
}

// healthy reports whether a node's PostgreSQL is the primary, or streams from it and has no other WAL. At a standby
// site it answers.
func (c *cluster) healthy(n *node) bool {
	if c.harmed(n) {
		return false
	}
	if c.site == standbySite {
		return n.server.answers()
	}
	primary := c.primary()
	if primary == nil || n == primary {
		return primary != nil
	}
	follows := c.streamsFrom(n, primary) && !c.postgres.RepeatsEndOfTimeline(n.Node) ||
		c.postgres.AwaitsDelay(n.Node) && n.server.answers()
	return follows && !c.postgres.Diverged(n.Node, primary.Node)
}

// yieldsToRecord reports whether a primary has acknowledged nothing with synchronous replication, and the record now
// names another. The nodes that it waited for were enough for an election of their own, and have brought a later
// record.
func (c *cluster) yieldsToRecord(n *node) bool {
	if !c.plan.Setup.synchronous() ||
		c.ledger.current.node == n && c.ledger.current.timeline == c.postgres.End(n.Node).Timeline {
		return false
	}
	r, err := c.recordOn(n.Node)
	return err == nil && r.LastToldToPromote() != n.Name && r.Serial >= n.promotedBy
}

// harmedFor is how long after a fault of PostgreSQL or of its node a monitor may fail for it: the agent waits for three
// monitors.
const harmedFor = 90 * time.Second

// harmed reports whether PostgreSQL itself, its storage or the whole node has had a fault lately.
func (c *cluster) harmed(n *node) bool {
	return n.harms > 0 || n.liedAt != never ||
		n.harmEnded != never && c.world.Elapsed()-n.harmEnded < c.atLeastMonitors(harmedFor, 5)
}

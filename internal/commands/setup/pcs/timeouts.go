package pcs

import (
	"context"
	"fmt"
	"time"

	"pgsqlms/internal/crm"
	"pgsqlms/internal/resource/lease"
	"pgsqlms/internal/sys/runner"
)

// Machines is the kind of the nodes, which decides the timeouts.
type Machines string

// The kinds of machines.
const (
	Virtual  Machines = "virtual"
	Physical Machines = "physical"
)

func (m Machines) other() Machines {
	if m == Virtual {
		return Physical
	}
	return Virtual
}

// detect returns the kind of this machine. In doubt that is Virtual, whose timeouts are safe on any machine.
func (p *planner) detect(ctx context.Context) Machines {
	const notVirtual = 1 // see systemd-detect-virt(1)
	out, err := runner.Run(ctx, runner.Cmd{Path: p.Root + "/usr/bin/systemd-detect-virt"})
	if err == nil && out.Code == notVirtual && runner.FirstLine(out.Stdout) == "none" {
		return Physical
	}
	return Virtual
}

// timeouts are those of a new cluster.
type timeouts struct {
	token     time.Duration // in effect, and as corosync.conf has it
	detection time.Duration // until a silent node is out of the membership
	sbd       crm.SBD
}

// timeoutsOf chooses the timeouts. A hypervisor can stall a healthy machine, so a virtual one keeps Corosync's default
// token. It also boots so quickly that it could be back before its fencing has ended, and would then leave the cluster.
func timeoutsOf(kind Machines, nodes int) timeouts {
	const (
		perNode       = 500 * time.Millisecond
		leastWatchdog = 5 * time.Second
		leastDelay    = 30 * time.Second
	)
	t := timeouts{token: 1500 * time.Millisecond}
	if kind == Virtual {
		t.token = 3 * time.Second
	}
	t.token += time.Duration(max(nodes-leastNodes, 0)) * perNode
	t.detection = t.token * 22 / 10 // the consensus timeout is 1.2 times the token's
	// A stall that Corosync tolerates must not reset the node.
	t.sbd.Timeout = max(leastWatchdog, t.token.Truncate(time.Second)+time.Second)
	if kind == Virtual {
		t.sbd.Delay = max(leastDelay, t.lossWithoutLease().Round(time.Second)+2*crm.FeedingMargin)
	}
	return t
}

// corosyncOptions returns the arguments of `pcs cluster setup` that set the timeouts.
//
// A node survives a stall for the time of the detection, less two or three of knet's pings: a silent link is taken
// down, and needs answers to come up again. By default those pings are a quarter of the token apart. With frequent
// ones, a token without Corosync's 650 ms for each node tolerates the same stalls, and finds a lost node sooner.
func (t timeouts) corosyncOptions() []string {
	const pingInterval = 200 * time.Millisecond
	option := func(name string, d time.Duration) string { return fmt.Sprintf("%s=%d", name, d.Milliseconds()) }
	return []string{
		"transport", "knet", "link", option("ping_interval", pingInterval), option("ping_timeout", t.token/2),
		"totem", "token_coefficient=0", option("token", t.token),
	}
}

// wait returns the value of stonith-watchdog-timeout.
func (t timeouts) wait() time.Duration {
	_, advised := t.sbd.WatchdogWaits(0)
	return advised
}

// promotion is the time that Pacemaker's reaction, the promotion and the virtual IP add; see docs/performance.md.
const promotion = 3800 * time.Millisecond

// loss returns how long clients cannot write after the loss of the primary's node.
func (t timeouts) loss() time.Duration {
	return lease.TermsFor(t.detection, t.wait()).Earliest() + promotion
}

// lossWithoutLease returns the same if Pacemaker waits for the watchdog, as it always does for a standby's node.
func (t timeouts) lossWithoutLease() time.Duration { return t.detection + t.wait() + promotion }

func (t timeouts) describe(kind Machines, remark string) string {
	delay := "no delay at boot"
	if t.sbd.Delay > 0 {
		delay = "a delay of " + seconds(t.sbd.Delay) + " s at boot"
	}
	return fmt.Sprintf("The timeouts are those for %s machines (%s): a token of %s s, "+
		"a watchdog that resets a node after %s s, and %s. After the loss of the primary's node, clients cannot write "+
		"for about %.0f s, or %.0f s if the primary holds no lease.", kind, remark, seconds(t.token),
		seconds(t.sbd.Timeout), delay, t.loss().Seconds(), t.lossWithoutLease().Seconds())
}

func seconds(d time.Duration) string { return fmt.Sprintf("%g", d.Seconds()) }

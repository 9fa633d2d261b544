package pcs

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"pgsqlms/internal/commands/setup/plan"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/sys/runner"
	"pgsqlms/internal/text/console"
	"pgsqlms/internal/text/shell"
)

const (
	program     = "/usr/sbin/pcs"
	clusterName = "pg"

	// warning precedes each of pcs's warnings in an error.
	warning = "warning: "

	giveUpCluster = "to give up the cluster of a node, run pcs cluster destroy there"

	// callWait covers several requests to a slow node, each of which pcs gives a minute.
	callWait = 10 * time.Minute
	// membersWait is how long nodes that have started get to find each other.
	membersWait = time.Minute
)

// call runs pcs, and returns its output. The error has the errors that pcs has printed, and then its warnings.
func (p *planner) call(ctx context.Context, input *os.File, args ...string) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, callWait)
	defer cancel()
	out, err := runner.Run(ctx, runner.Cmd{Path: p.Root + program, Args: args, Stdin: input})
	if err != nil || out.Code == 0 {
		return out.Stdout, err
	}
	var said, warnings []string
	for line := range strings.Lines(out.Stderr) {
		if text, is := strings.CutPrefix(line, "Error: "); is && !strings.HasPrefix(text, "Errors have occurred") {
			said = append(said, strings.TrimSpace(text))
		} else if text, is := strings.CutPrefix(line, "Warning: "); is {
			warnings = append(warnings, warning+strings.TrimSpace(text))
		}
	}
	if len(said) == 0 {
		said = []string{strings.TrimSpace(out.Stderr)}
		warnings = nil
	}
	return "", fmt.Errorf("pcs: %s", strings.Join(append(said, warnings...), "; "))
}

// add appends a step whose calls have their own timeouts.
func (p *planner) add(text, byHand, remedy string, do func(context.Context) error) {
	p.Steps = append(p.Steps, plan.Step{Text: text, ByHand: byHand, Remedy: remedy, Do: plan.WithoutProgress(do)})
}

func byHand(args ...string) string { return "pcs " + shell.Line(args...) }

func (p *planner) addCall(text, remedy string, args ...string) {
	p.add(text, byHand(args...), remedy, func(ctx context.Context) error { return p.run(ctx, args) })
}

func (p *planner) run(ctx context.Context, args []string) error {
	_, err := p.call(ctx, nil, args...)
	return err
}

// askPassword gets the password of hacluster, unless an earlier step has.
func (p *planner) askPassword(ctx context.Context) (err error) {
	if p.password == "" {
		p.password, err = p.Password(ctx)
	}
	return err
}

// addRemoval appends the step that removes the example cluster. That takes many seconds, in which the terminal would
// show a password that is typed ahead. So the step asks for the password first.
func (p *planner) addRemoval() {
	args := []string{"cluster", "destroy"}
	p.add("remove the example cluster of Debian's packages from this node", byHand(args...), "",
		func(ctx context.Context) error {
			if err := p.askPassword(ctx); err != nil {
				return err
			}
			return p.run(ctx, args)
		})
}

// addLogin appends the step that gives pcs the password, through a pipe.
func (p *planner) addLogin() {
	args := slices.Concat([]string{"host", "auth"}, p.Nodes, []string{"-u", "hacluster"})
	p.add("let pcs log in to "+console.And(p.Nodes)+" as the user hacluster", byHand(args...),
		"unless you have mistyped it, give hacluster the same password on every node: passwd hacluster",
		func(ctx context.Context) error {
			if err := p.askPassword(ctx); err != nil {
				return err
			}
			reading, writing, err := os.Pipe()
			if err != nil {
				return err
			}
			defer reading.Close()
			go func() {
				defer writing.Close()
				fmt.Fprintln(writing, p.password) // pcs reports a password that it did not get
			}()
			_, err = p.call(ctx, reading, args...)
			return err
		})
}

// addSetup appends the step that writes corosync.conf.
func (p *planner) addSetup() {
	args := slices.Concat([]string{"cluster", "setup", clusterName}, p.Nodes, p.corosyncOptions())
	p.add("create the cluster "+clusterName+", in place of Debian's example cluster and its resources, and of no other",
		byHand(args...)+"\n# add --force if this shows the example cluster, and never another:\n# for node in "+
			shell.Exact(p.Nodes...)+"; do pcs cluster corosync $node; done",
		giveUpCluster, func(ctx context.Context) error {
			// An interruption can come after pcs has written its key, so the mark covers any key of this step.
			if err := p.writeMark(time.Now().Add(callWait)); err != nil {
				return err
			}
			switch err := p.setUp(ctx, args); {
			case err == nil:
				return p.writeMark(time.Now())
			case ctx.Err() == nil:
				return errors.Join(err, os.Remove(p.mark().Path))
			default:
				return err
			}
		})
}

// warnsOfCorosyncConf reports whether pcs quotes a node's answer that it cannot read that file. Since pcs 0.12.4, only
// this warning tells such a node from one that cannot be reached.
func warnsOfCorosyncConf(node string, err error) bool {
	_, answer, _ := strings.Cut(err.Error(), warning+node+": ")
	return strings.Contains(answer, "corosync.conf")
}

// withoutCorosyncConf returns the nodes that lack that file. It is an error if a node has one that does not fit. If a
// node has neither shown its file nor said that it has none, doubt has the reason.
func (p *planner) withoutCorosyncConf(
	ctx context.Context, fits func(text string) bool,
) (nodes []string, doubt, _ error) {
	const noFile = "HTTP error: 400" // up to pcs 0.12.3; pcs has one exit code for all errors
	for _, node := range p.Nodes {
		switch text, err := p.call(ctx, nil, "cluster", "corosync", node); {
		case err == nil && !fits(text):
			return nil, nil, fmt.Errorf("%s is in a cluster of %s", node, console.OrNone(listedNames(text)))
		case err == nil:
		case ctx.Err() != nil:
			return nil, nil, err
		case strings.Contains(err.Error(), noFile) || warnsOfCorosyncConf(node, err):
			nodes = append(nodes, node)
		case doubt == nil:
			doubt = fmt.Errorf("cannot tell whether %s is in a cluster: %w", node, err)
		}
	}
	return nodes, doubt, nil
}

// addSync appends the step that completes an interrupted creation. pcs would overwrite the file of any other cluster.
func (p *planner) addSync() {
	args := []string{"cluster", "sync"}
	p.add("give corosync.conf to the nodes that an interruption has left without it", byHand(args...), giveUpCluster,
		func(ctx context.Context) error {
			nodes, doubt, err := p.withoutCorosyncConf(ctx, p.listsNodes)
			if err = errors.Join(err, doubt); err != nil || len(nodes) == 0 {
				return err
			}
			return p.run(ctx, args)
		})
}

// setUp calls pcs, which refuses a node that is in any cluster, and with --force destroys that cluster. So it gets
// --force only if no node is in doubt, and it has refused nodes by name that all have the example. A node without the
// file may still be a remote node of a cluster. If pcs changes its words, only the call with --force is lost.
func (p *planner) setUp(ctx context.Context, args []string) error {
	withoutFile, doubt, err := p.withoutCorosyncConf(ctx, isExample)
	if err != nil {
		return err
	}
	if err = p.run(ctx, args); err == nil {
		return nil
	}
	if doubt != nil {
		return fmt.Errorf("%w; %w", doubt, err)
	}
	isRefused := func(node string) bool { return strings.Contains(err.Error(), " "+node+": ") }
	if !slices.ContainsFunc(p.Nodes, isRefused) || slices.ContainsFunc(withoutFile, isRefused) {
		return err
	}
	return p.run(ctx, append(args, "--force"))
}

// addFencing appends the step that configures sbd. pcs accepts SBD_SYNC_RESOURCE_STARTUP only with --force, which
// does not skip its test of the watchdogs.
func (p *planner) addFencing() {
	args := []string{"stonith", "sbd", "enable", "SBD_WATCHDOG_TIMEOUT=" + seconds(p.sbd.Timeout)}
	if p.sbd.Delay > 0 {
		args = append(args, "SBD_DELAY_START="+seconds(p.sbd.Delay))
	}
	p.addCall("have the daemon sbd operate each node's watchdog",
		addWatchdog+"; it also needs the package sbd",
		append(args, crm.SBDSync+"=yes", "--force")...)
}

// noThrottling keeps Pacemaker from running one action at a time on a busy node. That protects a node with hundreds of
// resources. Here it would only make the virtual IP, and thus the clients, wait for a monitor.
const noThrottling = "load-threshold=10000%"

// addStart appends the steps that start the cluster. The watchdogs count as fencing only when all nodes are members,
// because Pacemaker would otherwise take one that it cannot see for fenced.
func (p *planner) addStart() {
	const seeLog = "see journalctl -u corosync -u sbd -u pacemaker on a node that pcs has named"
	p.addCall("have the cluster start at boot", seeLog, "cluster", "enable", "--all")
	text := "start the cluster"
	if p.sbd.Delay > 0 {
		text += ", which waits for its delay of " + seconds(p.sbd.Delay) + " s"
	}
	p.addCall(text, seeLog, "cluster", "start", "--all", "--wait")
	p.Steps = append(p.Steps, plan.Step{
		Text: "wait until the nodes have found each other", ByHand: byHand("status", "nodes"), Timeout: membersWait,
		Until: p.lacksMembers,
		Remedy: "open Corosync's ports (docs/security.md#ports); " + nameNodes +
			"; after a change of the names, run systemctl restart corosync on that node",
	})
	args := []string{"property", "set", "stonith-watchdog-timeout=" + seconds(p.wait()), noThrottling}
	p.add("turn on fencing by the watchdogs", byHand(args...), "", func(ctx context.Context) error {
		if _, err := p.call(ctx, nil, args...); err != nil {
			return err
		}
		return os.Remove(p.mark().Path)
	})
}

func (p *planner) lacksMembers(ctx context.Context) (missing, fatal error) {
	state, err := p.Cluster.State(ctx)
	if err != nil {
		return err, nil
	}
	if away := slices.DeleteFunc(slices.Clone(p.Nodes), func(name string) bool {
		node, _ := state.Node(name)
		return node.Online
	}); len(away) > 0 {
		return fmt.Errorf("%s does not see %s", p.Node, console.And(away)), nil
	}
	return nil, nil
}

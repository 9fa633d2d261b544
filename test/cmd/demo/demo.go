package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"pgsqlms/test/lab"
	"pgsqlms/test/scenario"
)

// demo is one run.
type demo struct {
	options  options
	keep     bool
	out      io.Writer
	progress *progress
	results  []scenario.Result
	tree     string // the nodes' Debian, which stays for the next run
}

// treeBound is for the nodes' Debian, which a slow mirror may hold up. total is for what is played then, so that a
// cluster that never recovers does not keep anybody waiting.
const (
	treeBound = 30 * time.Minute
	total     = 15 * time.Minute
)

func (d *demo) run(ctx context.Context) int {
	d.print("Three nodes with Corosync, Pacemaker, fencing and PostgreSQL. Replication is synchronous (ANY 1 of the\n" +
		"standbys): a promotion must lose no acknowledged row. A client writes a row every 5 ms through the virtual " +
		"IP.\n\n")
	if err := d.makeTree(ctx); err != nil {
		return d.verdict(ctx, err)
	}
	ctx, cancel := context.WithTimeout(ctx, total)
	defer cancel()
	l, err := d.play(ctx)
	downErr := d.leave(ctx, l)
	d.print("\n%s\n", scenario.Table(scenario.Header, d.rows()))
	d.notes()
	code := d.verdict(ctx, err)
	d.print("The nodes' Debian stays in %s, 0.8 GB, for the next run.\nIf you do not need it, remove that directory.\n",
		d.tree)
	if downErr != nil {
		d.print("The lab could not be taken down: %v\nTry \"%s\".\n", downErr, labCommand(d.options.name, "down"))
		code = exitFailed
	}
	return code
}

// makeTree makes the nodes' Debian where it is not there yet, before the clock of the first start runs.
func (d *demo) makeTree(ctx context.Context) (err error) {
	ctx, cancel := context.WithTimeout(ctx, treeBound)
	defer cancel()
	d.tree, err = lab.Tree(ctx, d.options.suite, d.progress.say)
	return err
}

// play runs the scenarios one after another, and stops at the first that cannot be played to its end. The lab is nil if
// it did not come up.
func (d *demo) play(ctx context.Context) (*lab.Lab, error) {
	config := lab.Config{
		Name: d.options.name, Suite: d.options.suite, Agent: d.options.agent, Sync: true, Disks: true, Keep: d.keep,
	}
	config.Init = !slices.Contains(lab.PackagedAgents(), config.Agent)
	l, result, err := scenario.FirstStart(ctx, config, d.progress.within("first start"))
	d.add(result, err)
	if err != nil {
		return l, err
	}
	for _, s := range []scenario.Scenario{scenario.KillPostgres(), scenario.KillNode(), scenario.Switchover("")} {
		if err := d.one(ctx, l, s); err != nil {
			return l, err
		}
	}
	back := scenario.Switchover(d.results[len(d.results)-1].Before)
	back.Name = "switchover back"
	return l, d.one(ctx, l, back)
}

func (d *demo) one(ctx context.Context, l *lab.Lab, s scenario.Scenario) error {
	runner := scenario.Runner{
		Lab: l, Progress: d.progress.within(s.Name), Repair: l.Rebuild, Crowd: 20, Steady: 5 * time.Second,
	}
	result, err := runner.Run(ctx, s)
	d.add(result, err)
	return err
}

func (d *demo) add(result scenario.Result, err error) {
	d.results = append(d.results, result)
	if err == nil {
		d.progress.say(fmt.Sprintf("%s: done, write gap %s", result.Scenario, scenario.Seconds(result.Gap.Length())))
	}
}

// leave takes the lab down, or tells how to enter it. Whatever ended the run, this is done.
func (d *demo) leave(ctx context.Context, l *lab.Lab) error {
	if d.keep {
		d.print("\n%s", enter(d.options.name))
		return nil
	}
	d.progress.say("taking the cluster down")
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), time.Minute)
	defer cancel()
	if l == nil {
		return nil // one that does not come up cleans up behind itself
	}
	return l.Down(ctx)
}

// enter tells what can be done with a lab that was kept.
func enter(name string) string {
	return fmt.Sprintf("The cluster is still up. Its nodes are n1, n2, n3:\n"+
		"  %s\n  %s n1\n  %s n1 -- crm_mon -1\n  %s n1 -- pgsqlms status\n  %s\n",
		labCommand(name, "status"), labCommand(name, "shell"), labCommand(name, "exec"), labCommand(name, "exec"),
		labCommand(name, "down"))
}

func (d *demo) rows() [][]string {
	var rows [][]string
	for _, r := range d.results {
		rows = append(rows, r.Row())
	}
	return rows
}

// legend gives the meaning of the columns, and what the write gaps consist of.
func (d *demo) legend() {
	d.print("Write gap: the longest time without an acknowledged row; at the first start, the time until the first " +
		"one.\nIn doubt: the row was sent, and the connection broke before the answer.\n")
	if d.options.agent != lab.AgentPAF {
		d.print("The cluster was made by \"pgsqlms init\" and \"join\". The agent starts a killed PostgreSQL again " +
			"at once, where it was,\nand rewinds an old primary that comes back with WAL of its own.\n")
	}
	d.print("A lost node is noticed after Corosync's timeouts, then fenced. Then a standby is promoted.\n\n")
}

// notes tells what a person had to do, where the agent repairs nothing.
func (d *demo) notes() {
	for _, r := range d.results {
		for _, node := range r.Repaired {
			d.print("%s: %s died with WAL on its disk that no standby had received (no row in it was acknowledged). "+
				"PostgreSQL\n"+
				"cannot follow a primary that lacks it: the demo repaired it with pg_basebackup, as an administrator "+
				"would.\n", r.Scenario, node)
		}
	}
}

// verdict says how it went, and gives the exit code for that.
func (d *demo) verdict(ctx context.Context, err error) int {
	if errors.Is(ctx.Err(), context.Canceled) {
		d.print("Stopped.\n")
		return exitStopped
	}
	code := exitOK
	for _, r := range d.results {
		for _, complaint := range r.Complaints() {
			d.print("%s: %s\n", r.Scenario, complaint)
			code = exitFailed
		}
	}
	switch {
	case err != nil:
		d.print("Failed: %v\n", err)
		return exitFailed
	case code == exitOK:
		d.print("Nothing acknowledged was lost, and all nodes stream.\n\n")
		d.legend()
	}
	return code
}

func (d *demo) print(format string, args ...any) { _, _ = fmt.Fprintf(d.out, format, args...) }

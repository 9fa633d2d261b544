package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"pgsqlms/internal/crm"
	"pgsqlms/internal/election"
	"pgsqlms/metadata"
	"pgsqlms/test/lab"
	"pgsqlms/test/scenario"
	"pgsqlms/test/writer"
)

// twoNodesFault is one fault of a cluster of two nodes.
type twoNodesFault struct {
	what, title string
	steps       []scenario.Step
}

var twoNodesFaults = []twoNodesFault{
	{"standby-lost", "the standby is lost", scenario.LoseStandby()},
	{"primary-lost", "the primary is lost", scenario.LosePrimary()},
	{"standby-primary-lost", "the standby is lost, then the primary, which is back first", scenario.LoseBoth(true, true)},
	{"standby-primary-lost-stale", "the standby is lost, then the primary; the standby is back first", scenario.LoseBoth(true, false)},
	{"primary-standby-lost", "the primary is lost, then the other, which is back first", scenario.LoseBoth(false, true)},
	{"primary-standby-lost-stale", "the primary is lost, then the other; the first to be lost is back first", scenario.LoseBoth(false, false)},
	{"network-cut", "the network between them is cut", scenario.PartNodes()},
}

func whatsOf(faults []twoNodesFault) []string {
	var whats []string
	for _, f := range faults {
		whats = append(whats, f.what)
	}
	return whats
}

// twoNodesFigures is one such fault under writers.
type twoNodesFigures struct {
	Run          int          `json:"run"` // that measured it, of report.Runs, from 1
	What         string       `json:"what"`
	Agent        string       `json:"agent"`
	Turn         int          `json:"turn"`
	Steps        []stepFigure `json:"steps"`
	Before       string       `json:"before"` // the primary
	After        string       `json:"after"`  // "" for none
	Acknowledged int          `json:"acknowledged"`
	InDoubt      int          `json:"in_doubt"`
	Judged       bool         `json:"judged"` // the table was read afterwards; else nobody knows what is lost
	Lost         int          `json:"lost"`
	Overlaps     int          `json:"overlaps"` // pairs of rows that two nodes acknowledged at the same time
	Fencings     int          `json:"fencings"`
	Rebuilt      []string     `json:"rebuilt,omitempty"` // nodes with WAL that nobody else had
	Error        string       `json:"error,omitempty"`
}

// stepFigure is how long nobody could write after a step.
type stepFigure struct {
	Step    string  `json:"step"`
	Back    bool    `json:"writes_back"`
	Without float64 `json:"without"` // seconds; where writes were not back, as long as they were waited for
}

func twoNodesSample(what string, r scenario.Result, err error) twoNodesFigures {
	f := twoNodesFigures{What: what, Before: r.Before, After: r.After, Acknowledged: r.Verdict.Acknowledged, InDoubt: r.Verdict.InDoubt,
		Judged: r.Judged(), Lost: len(r.Verdict.Lost), Overlaps: len(writer.Overlaps(writer.Merge(r.History, r.PinnedHistory))), Fencings: len(r.Fencings), Rebuilt: r.Repaired}
	for _, s := range r.Steps {
		f.Steps = append(f.Steps, stepFigure{Step: s.Step, Back: s.Back, Without: s.Without.Seconds()})
	}
	if err != nil {
		f.Error = err.Error()
	}
	return f
}

// twoNodesConfig is the lab of two nodes that an agent is measured in, with what two nodes need: fencing has the primary's node win
// where each fences the other, and Patroni's etcd has a majority without one of them.
func (o options) twoNodesConfig(a agent) lab.Config {
	c := o.configOf(a)
	c.Nodes, c.Sync = 2, true
	c.Patroni.EtcdApart = true
	c.CloneMeta = map[string]string{"priority": "1"}
	c.Props = map[string]string{"priority-fencing-delay": fmt.Sprintf("%ds", int(o.headStart.Seconds()))}
	if a.ours() {
		c.Params = map[string]string{metadata.Sync: metadata.SyncPrefer}
	}
	return c
}

// twoNodesTurn plays the faults of two nodes once, on a cluster that is whole before each.
func (s *series) twoNodesTurn(ctx context.Context, turn int, a agent, what []string) []error {
	return s.onClusters(ctx, turn, a, s.options.twoNodesConfig(a), what)
}

func (s *series) playTwoNodes(ctx context.Context, c *cluster, what string) error {
	fault := twoNodesFaults[slices.Index(whatsOf(twoNodesFaults), what)]
	runner := scenario.Runner{Lab: c.Lab, Turn: s.options.patience, Settle: 2 * settle, Steady: leastSteady, Pinned: true, Repair: c.Rebuild,
		Progress: func(text string) { c.say(what + ": " + text) }}
	steps := slices.Clone(fault.steps)
	if c.agent.Path == lab.AgentShell { // which leaves a lock where the primary was
		steps = append(steps, scenario.ByHand())
	}
	if err := lab.Await(ctx, s.options.patience, time.Second, c.isSynchronous); err != nil {
		return err
	}
	result, err := runner.RunSteps(ctx, fault.title, steps)
	sample := twoNodesSample(what, result, err)
	sample.Agent, sample.Turn, sample.Run = c.agent.Name, c.turn+1, 1
	s.report.TwoNodes = append(s.report.TwoNodes, sample)
	if err != nil && len(sample.Steps) > 0 {
		err = fmt.Errorf("%w: %w", errFinding, err)
	}
	return err
}

// isSynchronous says what is missing until the standby may take the primary's place. It streams some seconds before.
func (c *cluster) isSynchronous(ctx context.Context) error {
	primary, err := c.Primary(ctx)
	if err != nil {
		return err
	}
	confirming, err := c.SQL(ctx, primary, "select count(*) from pg_stat_replication where sync_state in ('sync', 'quorum')")
	if err != nil || confirming == "0" {
		return errors.Join(errors.New("no standby confirms commits"), err)
	}
	if !c.agent.ours() {
		return nil
	}
	text, err := c.Run(ctx, primary, "crm_attribute", "-t", "crm_config", "-n", crm.PropertyName(lab.Resource), "-G", "-q")
	if err != nil {
		return err
	}
	record, err := election.ParseRecord(strings.TrimSpace(text))
	if err == nil && record.Alone() {
		err = errors.New("the record says that the primary is alone")
	}
	return err
}

// twoNodesText is the table of the faults of two nodes.
func (r *report) twoNodesText() string {
	var cells [][]string
	for _, fault := range twoNodesFaults {
		for _, a := range r.Agents {
			var plays []twoNodesFigures
			for _, f := range r.TwoNodes {
				if f.What == fault.what && f.Agent == a.Name && len(f.Steps) > 0 {
					plays = append(plays, f)
				}
			}
			if len(plays) > 0 {
				cells = append(cells, slices.Concat([]string{fault.title, a.Name, fmt.Sprint(len(plays))}, twoNodesCells(plays)))
			}
		}
	}
	if len(cells) == 0 {
		return ""
	}
	header := []string{"two nodes", "system", "n", "no writes for", "with one node back", "with both back", "lock removed",
		"lost rows", "two at once", "primary in the end"}
	return "\nTwo nodes, with synchronous replication as each system has it for them. The longest time without an acknowledged write, as a\n" +
		"median: from the fault on, then from the moment on when a node has its power back, or a person has removed the lock that\n" +
		"ocf:heartbeat:pgsql leaves where the primary was. Lost are acknowledged rows. \"Two at once\" says whether both nodes\n" +
		"acknowledged at the same time.\n\n" +
		scenario.Table(header, cells)
}

// twoNodesCells are what the plays of one fault have in common.
func twoNodesCells(plays []twoNodesFigures) []string {
	var cells []string
	for _, step := range []string{scenario.StepFault, scenario.StepOneBack, scenario.StepBothBack, scenario.StepByHand} {
		cells = append(cells, withoutWrites(plays, step))
	}
	lost, unknown, overlapped, primary := 0, 0, 0, ""
	for _, f := range plays {
		lost += f.Lost
		if !f.Judged {
			unknown++
		}
		if f.Overlaps > 0 {
			overlapped++
		}
		primary = either(primary, f.end())
	}
	return append(cells, mostly(fmt.Sprint(lost), "?", unknown, len(plays)), mostly("no", "yes", overlapped, len(plays)), primary)
}

// end is who the primary is in the end.
func (f twoNodesFigures) end() string {
	switch f.After {
	case "":
		return "none"
	case f.Before:
		return "the first one"
	}
	return "the other"
}

// withoutWrites is the time after a step; "-" where it was not taken.
func withoutWrites(plays []twoNodesFigures, step string) string {
	var back, waited []float64
	for _, f := range plays {
		for _, s := range f.Steps {
			switch {
			case s.Step != step:
			case s.Back:
				back = append(back, s.Without)
			default:
				waited = append(waited, s.Without)
			}
		}
	}
	if len(back)+len(waited) == 0 {
		return "-"
	}
	none := fmt.Sprintf("> %.0f s", summarize(waited).Min)
	return mostly(seconds(summarize(back).Median), none, len(waited), len(back)+len(waited))
}

// mostly is the usual text, or the other one where it holds for all; where it holds for some it says for how many.
func mostly(usual, other string, n, all int) string {
	switch n {
	case 0:
		return usual
	case all:
		return other
	}
	return fmt.Sprintf("%s, %s in %d of %d", usual, other, n, all)
}

// twoNodesComplaints tell what could not be played to its end.
func (r *report) twoNodesComplaints() string {
	var b strings.Builder
	for _, f := range r.TwoNodes {
		if f.Error != "" {
			fmt.Fprintf(&b, "\n%s, %s, turn %s: %s", f.Agent, f.What, r.turn(f.Run, f.Turn), f.Error)
		}
	}
	if b.Len() > 0 {
		b.WriteString("\n")
	}
	return b.String()
}

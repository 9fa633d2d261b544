package main

import (
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"

	"pgsqlms/test/lab"
	"pgsqlms/test/scenario"
)

// budget is one thing that this agent may cost, and what it does.
type budget struct {
	What    string `json:"what"`
	System  string `json:"system"`
	Found   string `json:"found"`
	Verdict string `json:"verdict"`
}

// Verdicts of a budget.
const (
	met         = "met"
	notMet      = "not met"
	notMeasured = "not measured"
)

// ours says whether an agent is one that is under test: a file, and nothing that comes with the nodes.
func (a agent) ours() bool { return !slices.Contains(lab.PackagedAgents(), a.Path) }

// judged makes a budget of a figure that has a limit. NaN was not measured.
func judged(what string, a agent, found float64, ok bool, format string, args ...any) budget {
	b := budget{What: what, System: a.Name, Found: "-", Verdict: notMeasured}
	if math.IsNaN(found) {
		return b
	}
	b.Found, b.Verdict = fmt.Sprintf(format, args...), notMet
	if ok {
		b.Verdict = met
	}
	return b
}

// budgets are those of the agents under test, with their recommended settings. Detection has to be equal only for the
// comparison with Patroni, which notices the loss of a node by other means.
func (r *report) budgets() []budget {
	var all []budget
	for _, a := range r.Agents {
		switch {
		case !a.ours(), a.Name == a.peer(releasedName):
		case a.Settings == recommended:
			all = append(all, r.monitorBudgets(a)...)
			all = append(all, r.gapBudgets(a)...)
			all = append(all, r.programBudgets(a)...)
			all = append(all, r.cpuBudgets(a)...)
		case a.Settings == migrated:
			all = append(all, r.ratioBudget(a, whatSwitchover, lab.AgentPAF, 0.3))
			continue
		default:
			all = append(all, r.patroniBudgets(a)...)
		}
		all = append(all, r.repairBudgets(a)...)
	}
	return all
}

func (r *report) monitorBudgets(a agent) []budget {
	var all []budget
	for _, role := range []string{"primary", "standby"} {
		what := "healthy monitor, " + role + ": "
		q := ratio(r.monitorStats(role, a.Name, cpuSeconds), r.monitorStats(role, a.peer(lab.AgentPAF), cpuSeconds))
		all = append(all, judged(what+"CPU at most 1/20 of PAF's", a, q, q <= 1.0/20, "1/%.0f", 1/q))
		forks := most(r.monitorStats(role, a.Name, func(m monitorFigures) float64 { return float64(m.Forks) }))
		all = append(all, judged(what+"no forked process", a, forks, forks == 0, "%.0f", forks))
		peak := most(r.monitorStats(role, a.Name, func(m monitorFigures) float64 { return m.PeakMB }))
		all = append(all, judged(what+"peak memory under 25 MB", a, peak, peak < 25, "%.1f MB", peak))
	}
	shares := r.monitorShares(a.Name)
	share := most(shares)
	// Both were measured with a monitor every second.
	watching := ratio(shares, r.monitorShares(a.peer(lab.AgentPAF))) * primarysInterval(lab.AgentPAF) / primarysInterval(a.Path)
	ownShare := median(r.monitorStats("primary", a.Name, cpuSeconds))
	return append(all,
		judged("a monitor every second under 1 % of a core: the agent's own", a, ownShare, ownShare < 0.01, "%.2f %%", 100*ownShare),
		judged("the same with what Pacemaker and PostgreSQL do for it, an instance", a, share, share < 0.01, "%.2f %% at most", 100*share),
		judged("watching a primary at the recommended interval: CPU below 0.1 of PAF's", a, watching, watching < 0.1, "%.2f", watching))
}

// monitorShares are the shares of a core that a monitor every second takes, with all that the node does for it.
func (r *report) monitorShares(agent string) summary {
	var shares []float64
	for _, f := range r.Instances {
		if f.Agent == agent {
			shares = append(shares, (f.With-f.Without)/float64(f.Instances))
		}
	}
	return summarize(shares)
}

func primarysInterval(agent string) float64 {
	return lab.MonitorInterval(lab.RecommendedOps(agent), "Promoted").Seconds()
}

// most is the largest figure; NaN when there is none.
func most(s summary) float64 {
	if s.N == 0 {
		return math.NaN()
	}
	return s.Max
}

// median is the middle figure; NaN when there is none.
func median(s summary) float64 {
	if s.N == 0 {
		return math.NaN()
	}
	return s.Median
}

// gaps are an agent's write gaps in the faults of one kind.
func (r *report) gaps(what, agent string) summary {
	return summarize(r.over(what, agent, func(f faultFigures) (float64, bool) { return f.Gap, true }))
}

// ratioBudget limits an agent's write gap by that of another system.
func (r *report) ratioBudget(a agent, what, of string, below float64) budget {
	text := fmt.Sprintf("%s: below %.1f of %s", what, below, of)
	if of == lab.AgentPatroni {
		text = fmt.Sprintf("%s: below %g of Patroni at equal detection settings", what, below)
	}
	q := ratio(r.gaps(what, a.Name), r.gaps(what, a.peer(of)))
	return r.all(judged(text, a, q, q < below, "%.2f", q), what)
}

func (r *report) gapBudgets(a agent) []budget {
	var all []budget
	for _, goal := range []struct {
		what, of string
		below    float64
	}{
		{whatSwitchover, floorName, 1.4}, {whatSwitchoverLoad, floorName, 1.4},
		{whatSwitchover, lab.AgentPAF, 0.3}, {whatSwitchoverLoad, lab.AgentPAF, 0.3},
		{whatKillPG, lab.AgentPAF, 0.2}, {whatKillPGDirty, lab.AgentPAF, 0.2}, {whatKillNode, lab.AgentPAF, 0.6},
	} {
		all = append(all, r.ratioBudget(a, goal.what, goal.of, goal.below))
	}
	crash := most(summarize(r.over(whatKillPG, a.Name, func(f faultFigures) (float64, bool) {
		return f.Gap - f.Split["start"], f.Split != nil
	})))
	known := most(summarize(r.over(whatKillPG, a.Name, func(f faultFigures) (float64, bool) { return f.Split["detection"], f.Split != nil })))
	loss := most(summarize(r.over(whatKillNode, a.Name, func(f faultFigures) (float64, bool) {
		if f.Loss == nil || !f.Loss.complete() || f.Corosync == nil {
			return 0, false
		}
		return f.Gap - f.Corosync.Token - f.Corosync.Consensus - f.Loss.fencing(), true
	})))
	dirty, clean := r.gaps(whatKillNodeDirty, a.Name), r.gaps(whatKillNodeClean, a.Name)
	more := median(dirty) - median(clean)
	return append(all,
		r.all(judged(fmt.Sprintf("postmaster killed: crash recovery + %.1f s at most", crashSlack),
			a, crash, crash <= crashSlack, "%.2f s beside it at most", crash), whatKillPG),
		r.all(judged("postmaster killed: acted on within 50 ms", a, known, known <= 0.05, "%.0f ms at most", known*1000), whatKillPG),
		r.all(judged(fmt.Sprintf("node lost: token + consensus + fencing + %.1f s at most", lossSlack), a, loss, loss <= lossSlack,
			"%.2f s beside these at most", loss), whatKillNode),
		r.fencedBudget(a),
		r.all(judged("node lost with dirty buffers on the voters: within 1 s of the one without", a, more, more <= 1,
			"%+.2f s, %.0f MB dirty at least", more, r.leastDirty(a.Name)), whatKillNodeDirty, whatKillNodeClean))
}

// fencedBudget limits the time from the fencing's answer to the first commit.
func (r *report) fencedBudget(a agent) budget {
	const limit = 0.5
	after := median(summarize(r.over(whatKillNode, a.Name, func(f faultFigures) (float64, bool) {
		if f.Loss == nil || !f.Loss.complete() {
			return 0, false
		}
		return f.Loss.Commit - f.Loss.FenceConfirmed, f.Loss.Commit > 0
	})))
	what := fmt.Sprintf("node lost: the first commit within %.1f s of the fencing's answer", limit)
	return r.all(judged(what, a, after, after <= limit, "%.2f s", after), whatKillNode)
}

// programBudgets are half of what the agent of commit 43b5798 started, the address's programs included: medians of three turns.
func (r *report) programBudgets(a agent) []budget {
	var all []budget
	for _, goal := range []struct {
		what     string
		released int
	}{{whatSwitchover, 165}, {whatKillPG, 117}, {whatKillNode, 150}} {
		counts := r.spent(goal.what, a.Name, func(f faultFigures) float64 { return float64(f.Spent.others() + f.Spent.programs(address)) })
		n := median(counts)
		all = append(all, judged(fmt.Sprintf("%s: %d programs at most", goal.what, goal.released/2), a, n, n <= float64(goal.released/2), "%.0f", n))
	}
	return all
}

// releasedName is what the file of the agent of commit 43b5798 has to be called, to be compared with.
const releasedName = "released"

// cpuBudgets are half of what the nodes spend with the first release. Unlike a count of programs, that has to be measured on
// the same machine.
func (r *report) cpuBudgets(a agent) []budget {
	var all []budget
	for _, what := range []string{whatSwitchover, whatKillPG, whatKillNode} {
		cpu := func(agent string) summary {
			return r.spent(what, agent, func(f faultFigures) float64 { return f.Spent.CPU })
		}
		q := ratio(cpu(a.Name), cpu(a.peer(releasedName)))
		all = append(all, judged(what+": at most half of the first release's CPU", a, q, q <= 0.5, "%.2f", q))
	}
	return all
}

// all does not let a budget be met where one of the faults it is of was never over.
func (r *report) all(b budget, whats ...string) budget {
	failed := 0
	for _, f := range r.Faults {
		if f.Agent == b.System && slices.Contains(whats, f.What) && !f.Measured {
			failed++
		}
	}
	if failed > 0 {
		b.Found, b.Verdict = fmt.Sprintf("%s, and %d without an end", b.Found, failed), notMet
	}
	return b
}

// leastDirty is the least that a standby had in its buffers when the node was lost, in MB.
func (r *report) leastDirty(agent string) float64 {
	return summarize(r.over(whatKillNodeDirty, agent, func(f faultFigures) (float64, bool) {
		standbys := maps.Clone(f.Dirty)
		delete(standbys, f.Before)
		least := summarize(slices.Collect(maps.Values(standbys)))
		return least.Min, least.N > 0
	})).Min
}

// over are figures of each measured fault of a kind.
func (r *report) over(what, agent string, of func(faultFigures) (float64, bool)) []float64 {
	var figures []float64
	for _, f := range r.Faults {
		if f.What != what || f.Agent != agent || !f.Measured {
			continue
		}
		if v, ok := of(f); ok {
			figures = append(figures, v)
		}
	}
	return figures
}

func (r *report) patroniBudgets(a agent) []budget {
	var all []budget
	for _, what := range slices.Concat(light, heavy) {
		if what == whatMonitor {
			continue
		}
		below := 0.9
		switch {
		case what == whatSwitchover && a.CPU > 0:
			below = 1
		case what == whatSwitchover:
			below = 0.45
		case what == whatSwitchoverLoad:
			below = 0.8
		}
		all = append(all, r.ratioBudget(a, what, lab.AgentPatroni, below))
	}
	return all
}

// budgetsText tells which budgets are met.
func (r *report) budgetsText() string {
	if len(r.Budgets) == 0 {
		return ""
	}
	var cells [][]string
	for _, b := range r.Budgets {
		cells = append(cells, []string{b.What, b.System, strings.TrimSpace(b.Found), b.Verdict})
	}
	return "\nBudgets. Ratios and differences are of medians; what each fault has to keep is told of the worst.\n\n" +
		scenario.Table([]string{"budget", "system", "found", "verdict"}, cells)
}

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

// budgets are those of the agents under test, with their recommended settings. They are for PAF at its own intervals,
// which the published figures do not have.
func (r *report) budgets() []budget {
	var all []budget
	for _, a := range r.Agents {
		if a.ours() && a.Settings == recommended && !r.Run.Published {
			all = slices.Concat(all, r.monitorBudgets(a), r.gapBudgets(a), r.repairBudgets(a), r.largeBudgets(a))
		}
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
	watching := ratio(shares, r.monitorShares(a.peer(lab.AgentPAF))) * primarysInterval(
		lab.AgentPAF) / primarysInterval(a.Path)
	ownShare := median(r.monitorStats("primary", a.Name, cpuSeconds))
	return append(all,
		judged("a monitor every second under 1 % of a core: the agent's own", a, ownShare, ownShare < 0.01, "%.2f %%",
			100*ownShare),
		judged("the same with what Pacemaker and PostgreSQL do for it, an instance", a, share, share < 0.01,
			"%.2f %% at most", 100*share),
		judged("watching a primary at the recommended interval: CPU below 0.1 of PAF's", a, watching, watching < 0.1,
			"%.2f", watching))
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
	known := most(summarize(r.over(whatKillPG, a.Name, func(f faultFigures) (float64, bool) {
		return f.Split["detection"], f.Split != nil
	})))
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
		r.all(judged("postmaster killed: acted on within 50 ms", a, known, known <= 0.05, "%.0f ms at most",
			known*1000), whatKillPG),
		r.all(judged(fmt.Sprintf("node lost: token + consensus + fencing + %.1f s at most", lossSlack), a, loss,
			loss <= lossSlack,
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

func (r *report) budgetsText() string {
	return r.verdictsText(
		"Budgets. Ratios and differences are of medians; what each fault has to keep is told of the worst.",
		"budget", r.Budgets)
}

// verdictsText is a table of verdicts. What was not measured is shown only among the published figures, where it is
// missing.
func (r *report) verdictsText(title, kind string, all []budget) string {
	var cells [][]string
	for _, b := range all {
		if b.Verdict != notMeasured || r.Run.Published {
			cells = append(cells, []string{b.What, b.System, strings.TrimSpace(b.Found), b.Verdict})
		}
	}
	if len(cells) == 0 {
		return ""
	}
	return "\n" + title + "\n\n" + scenario.Table([]string{kind, "system", "found", "verdict"}, cells)
}

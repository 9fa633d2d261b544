package main

import (
	"fmt"

	"pgsqlms/test/lab"
)

// switchoverTargets limit the ratio to Patroni's switchover at equal timeouts, by agent.CPU.
var switchoverTargets = map[int]float64{0: 0.45, 25: 1.2}

// targets are what a cluster made by init is to reach on two idle CPUs.
func (r *report) targets() []budget {
	var all []budget
	for _, a := range r.Agents {
		switch limit, has := switchoverTargets[a.CPU]; {
		case !a.ours():
		case a.Settings == equal && has:
			all = append(all, r.gapBesidePatroni("switchover, equal timeouts", a, whatSwitchover, limit))
		case a.Settings == recommended && a.CPU == 0:
			all = append(all, r.defaultTargets(a)...)
		}
	}
	return all
}

// defaultTargets are those with the manual's settings.
func (r *report) defaultTargets(a agent) []budget {
	const watchdog = "lost node, watchdog only"
	patroni := a.peer(lab.AgentPatroni)
	all := []budget{
		r.gapWithin(watchdog, a, whatWatchdog, 16),
		r.gapBesidePatroni(watchdog, a, whatWatchdog, 0.75),
		r.gapWithin("lost node, IPMI first and a dead BMC", a, whatIPMI, 25),
	}
	for _, mb := range r.Run.RepairMB {
		own, other := r.repairPlays(a.Name, bySystem, mb), r.repairPlays(patroni, bySystem, mb)
		title := fmt.Sprintf("from the old primary's boot until it streams, %d MB", mb)
		all = append(all, own.all(besidePatroni(title, a, own.took(), other.took(), "s", 1.2)))
	}
	return append(all, besidePatroni("idle CPU of the primary's node", a, r.idle(a.Name), r.idle(patroni), "%", 1))
}

func (r *report) gapWithin(title string, a agent, what string, limit float64) budget {
	gaps := r.gaps(what, a.Name)
	return r.all(judged(fmt.Sprintf("%s: at most %g s", title, limit), a, median(gaps), gaps.Median <= limit, "%s",
		gaps.text("s")), what)
}

func (r *report) gapBesidePatroni(title string, a agent, what string, limit float64) budget {
	other := r.gaps(counterpart(what, lab.AgentPatroni), a.peer(lab.AgentPatroni))
	return r.all(besidePatroni(title, a, r.gaps(what, a.Name), other, "s", limit), what)
}

func besidePatroni(title string, a agent, own, other summary, unit string, limit float64) budget {
	q := ratio(own, other)
	return judged(fmt.Sprintf("%s: at most %g times Patroni's", title, limit), a, q, q <= limit, "%.2f: %s against %s",
		q, own.text(unit), other.text(unit))
}

func (r *report) targetsText() string {
	return r.verdictsText("Targets, judged by the medians.", "target", r.Targets)
}

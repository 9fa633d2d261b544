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
		switch {
		case !a.ours():
		case a.Settings == equal:
			all = append(all, r.equalTargets(a)...)
		case a.CPU > 0:
		case a.Settings == loaded:
			all = append(all, r.loadedTargets(a)...)
		case a.Settings == production:
			all = append(all, r.productionTargets(a)...)
		default:
			all = append(all, r.defaultTargets(a)...)
		}
	}
	return all
}

func (r *report) equalTargets(a agent) (all []budget) {
	if limit, has := switchoverTargets[a.CPU]; has {
		all = append(all, r.gapBesidePatroni("switchover, equal timeouts", a, whatSwitchover, limit))
	}
	if a.CPU == 0 {
		all = append(all, r.gapBesidePatroni("lost node, equal timeouts", a, whatKillNode, 0.95))
	}
	return all
}

func (r *report) loadedTargets(a agent) []budget {
	const limit = 3
	crash := r.application(whatKillPG, a.Name, downtime)
	never := judged(fmt.Sprintf("crash: never over %d s", limit), a, most(crash), crash.Max <= limit, "%s",
		crash.text("s"))
	return []budget{
		r.applicationTarget("lost node, watchdog only", a, whatWatchdog, downtime, 11.5),
		r.gapBesidePatroni("lost node, watchdog only", a, whatWatchdog, 0.5),
		r.gapBesidePatroni("switchover", a, whatSwitchover, 0.5),
		r.noneHung(never, whatKillPG),
		r.gapBesidePatroni("crash", a, whatKillPG, 1),
	}
}

func (r *report) productionTargets(a agent) []budget {
	const limit = 25
	gaps := r.gaps(whatIPMI, a.Name)
	ipmi := judged(fmt.Sprintf("lost node, IPMI first and a dead BMC: never over %d s", limit), a, most(gaps),
		gaps.Max <= limit, "%s", gaps.text("s"))
	return []budget{
		r.applicationTarget("lost node, after the first commit", a, whatKillNode, afterFirst, 2),
		r.applicationTarget("switchover", a, whatSwitchover, downtime, 1.2),
		r.gapBesidePatroni("switchover", a, whatSwitchover, 0.5),
		r.gapBesidePatroni("lost node, watchdog only", a, whatWatchdog, 0.5),
		r.all(ipmi, whatIPMI),
		besidePatroni("idle CPU of the primary's node", a, r.idle(a.Name), r.idle(a.peer(lab.AgentPatroni)), "%", 2),
	}
}

// defaultTargets are those of a cluster without load.
func (r *report) defaultTargets(a agent) []budget {
	all := []budget{
		r.gapAdded(a, whatSwitchoverSlow, whatSwitchover, 3), r.gapAdded(a, whatKillNodeSlow, whatKillNode, 3),
		r.gapAdded(a, whatSwitchoverHung, whatSwitchover, 6), r.gapAdded(a, whatKillNodeHung, whatKillNode, 6),
		r.applicationTarget(whatKillNodeCrowd+", after the first commit", a, whatKillNodeCrowd, afterFirst, 5),
		r.applicationTarget(whatKillNodePool+", after the first commit", a, whatKillNodePool, afterFirst, 5),
		r.noErrorTarget(a, whatSwitchoverPool), r.noErrorTarget(a, whatRestartPool),
	}
	const leastShare = 0.97
	ours, byHand := r.throughput(a.Name), r.throughput(a.peer(floorName))
	share := ratio(ours, byHand)
	all = append(all, judged(fmt.Sprintf("pgbench: at least %g times that of replication by hand", leastShare), a,
		share, share >= leastShare, "%.2f: %s against %s", share, ours.text(""), byHand.text("")))
	for _, mb := range r.Run.RepairMB {
		own, other := r.repairPlays(a.Name, bySystem, mb), r.repairPlays(a.peer(lab.AgentPatroni), bySystem, mb)
		title := fmt.Sprintf("from the old primary's boot until it streams, %d MB", mb)
		all = append(all, own.all(besidePatroni(title, a, own.took(), other.took(), "s", 1.1)))
	}
	return all
}

// gapAdded judges by how many seconds a fault's gap is longer than that of its plain form.
func (r *report) gapAdded(a agent, what, plain string, limit float64) budget {
	with, without := r.gaps(what, a.Name), r.gaps(plain, a.Name)
	added := median(with) - median(without)
	return r.all(judged(fmt.Sprintf("%s: at most %g s more than %s", what, limit, plain), a, added, added <= limit,
		"%.2f s: %s against %s", added, with.text("s"), without.text("s")), what, plain)
}

// gapBesidePatroni compares what an application sees.
func (r *report) gapBesidePatroni(title string, a agent, what string, limit float64) budget {
	other := r.application(counterpart(what, lab.AgentPatroni), a.peer(lab.AgentPatroni), downtime)
	return r.noneHung(besidePatroni(title, a, r.application(what, a.Name, downtime), other, "s", limit), what)
}

func besidePatroni(title string, a agent, own, other summary, unit string, limit float64) budget {
	q := ratio(own, other)
	return judged(fmt.Sprintf("%s: at most %g times Patroni's", title, limit), a, q, q <= limit, "%.2f: %s against %s",
		q, own.text(unit), other.text(unit))
}

func (r *report) targetsText() string {
	return r.verdictsText("Targets, judged by the medians unless they say \"never\".", "target", r.Targets)
}

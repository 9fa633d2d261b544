package operator

import (
	"slices"
	"strings"

	"pgsqlms/internal/diagnosis"
)

// findLostSlots lists the logical slots that the switchover loses. The restarts may give another standby the best score, so it
// also warns of those that only such a standby lacks.
func (p *restartPlanner) findLostSlots() {
	if p.plan.Target == "" {
		return
	}
	planned := p.SlotsLostBy(p.plan.From, p.plan.Target)
	p.plan.LostSlots = planned
	for _, v := range p.Nodes {
		if v.Name == p.plan.Target || v.Role != diagnosis.RoleStandby || !p.Topology.Node(v.Name).MayBePrimary() {
			continue
		}
		for _, lost := range p.SlotsLostBy(p.plan.From, v.Name) {
			p.plan.LostSlots = append(p.plan.LostSlots, lost)
			if !planned.Has(lost.Slot) {
				p.plan.Checks = append(p.plan.Checks, lost.Finding())
			}
		}
	}
}

// slotsLostSincePrompt names the logical slots whose loss the confirmed plan did not show; empty if there are none.
func slotsLostSincePrompt(now, agreed diagnosis.LostSlots) string {
	var names []string
	for _, lost := range now {
		if !agreed.Has(lost.Slot) && !slices.Contains(names, lost.Slot) {
			names = append(names, lost.Slot)
		}
	}
	if len(names) == 0 {
		return ""
	}
	return "since you were asked, more logical slots would be lost: " + strings.Join(names, ", ")
}

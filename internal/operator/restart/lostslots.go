package restart

import "pgsqlms/internal/diagnosis"

// findLostSlots lists the logical slots that the switchover loses. The restarts may give another standby the best
// score, so it also warns of those that only such a standby lacks.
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

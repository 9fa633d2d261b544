package sim

import (
	"slices"
	"time"

	"pgsqlms/test/sim/machine"
)

// withOutages turns some partitions of every third plan into outages. These end about when Corosync has noticed them,
// so that the quorum returns while Pacemaker acts on its loss.
func (p Plan) withOutages(r *machine.Rand) Plan {
	if !r.Chance(1.0 / 3) {
		return p
	}
	p.Faults = slices.Clone(p.Faults)
	for i, f := range p.Faults {
		if f.Kind == Partition && r.Chance(0.5) {
			lasting := r.Between(3*time.Second, 9*time.Second)
			p.Faults[i] = Fault{When: f.When, Kind: Outage, Target: f.Target, For: lasting}
		}
	}
	return p
}

// cutAll leaves each node on its own, as a switch does that restarts.
func cutAll(i *injection) func() {
	return i.cut(&split{side: i.nodes, other: i.nodes, corosync: true, data: true})
}

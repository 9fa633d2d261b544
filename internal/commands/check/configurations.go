package check

import (
	"maps"
	"slices"

	"pgsqlms/internal/commands/shared/diagnosis"
)

// compareConfigurations compares all settings and the rules of pg_hba.conf between the nodes.
func (j *checker) compareConfigurations() {
	all := j.Snapshots(j.possiblePrimaries()...)
	nodes := slices.Sorted(maps.Keys(all))
	for _, node := range j.possiblePrimaries() {
		j.Cases = append(j.Cases, j.NotCompared(node)...)
	}
	if len(nodes) < 2 {
		return
	}
	for _, name := range all.Differing() {
		if !j.Has(diagnosis.Code("nodes-differ-in-" + name)) { // which says why it matters
			j.Warn("setting-differs", diagnosis.ConfigCheck, "", name+": "+diagnosis.DescribeAll(all, name),
				diagnosis.SameEverywhere, j.SameToDo(name))
		}
	}
	nodes = slices.DeleteFunc(nodes, func(node string) bool { return all[node].Rules.Failure() != nil })
	if n := slices.Index(nodes, j.Primary); n > 0 {
		nodes[0], nodes[n] = nodes[n], nodes[0]
	}
	for n := 1; n < len(nodes); n++ {
		if text := j.RuleDifference(nodes[0], nodes[n]); text != "" {
			j.Warn("hba-differs", diagnosis.ConfigCheck, nodes[n], text, diagnosis.SameEverywhere, diagnosis.RulesToDo)
		}
	}
	if len(j.Cases) == 0 {
		j.Pass(diagnosis.ConfigCheck, "", diagnosis.WhoHas(slices.Sorted(maps.Keys(all)))+
			" the same settings and the same rules in pg_hba.conf")
	}
}

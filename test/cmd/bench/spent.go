package main

import "pgsqlms/test/scenario"

// spent sums up a figure of those faults of a kind for which it is known what they cost.
func (r *report) spent(what, agent string, of func(faultFigures) float64) summary {
	return summarize(r.over(what, agent, func(f faultFigures) (float64, bool) {
		if f.Spent == nil {
			return 0, false
		}
		return of(f), true
	}))
}

// spentText tells what each fault cost the nodes, as medians. These figures hardly depend on the machine.
func (r *report) spentText() string {
	kinds := []func(faultFigures) float64{
		func(f faultFigures) float64 { return float64(f.Spent.others()) },
		func(f faultFigures) float64 { return float64(f.Spent.programs(address)) },
		func(f faultFigures) float64 { return float64(f.Spent.Tasks) },
		func(f faultFigures) float64 { return f.Spent.CPU },
		func(f faultFigures) float64 { return f.Spent.Agents },
		func(f faultFigures) float64 { return float64(f.Transitions) },
		func(f faultFigures) float64 { return float64(f.Rounds) },
	}
	var cells [][]string
	for _, what := range everything {
		for _, a := range r.Agents {
			medians := make([]float64, 0, len(kinds))
			for _, kind := range kinds {
				if s := r.spent(what, a.Name, kind); s.N > 0 {
					medians = append(medians, s.Median)
				}
			}
			if len(medians) == len(kinds) {
				cells = append(cells, []string{what, a.Name, count(medians[0]), count(medians[1]), count(medians[2]),
					seconds(medians[3]), seconds(medians[4]), count(medians[5]), count(medians[6])})
			}
		}
	}
	if len(cells) == 0 {
		return ""
	}
	header := []string{"figure", "system", "programs", "programs of the address", "processes and threads", "CPU", "CPU of the agents", "transitions", "rounds of notifications"}
	return "\nWhat it cost all nodes together, medians: programs, processes and CPU from the fault until all nodes streamed, the rest\n" +
		"until the gap's end.\n\n" + scenario.Table(header, cells)
}

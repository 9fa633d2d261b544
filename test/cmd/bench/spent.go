package main

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"pgsqlms/test/lab"
	"pgsqlms/test/scenario"
)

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
		func(f faultFigures) float64 { return total(f.Spent.Programs) },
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
				cells = append(cells, []string{what, a.Name, count(medians[0]), count(medians[1]),
					seconds(medians[2]), seconds(medians[3]), count(medians[4]), count(medians[5])})
			}
		}
	}
	if len(cells) == 0 {
		return ""
	}
	header := []string{
		"figure", "system", "programs", "processes and threads", "CPU", "CPU of the agents", "transitions",
		"rounds of notifications",
	}
	return "\nWhat it cost all nodes together, medians: programs, processes and CPU from the fault until all nodes " +
		"streamed, the rest\nuntil the gap's end.\n\n" + scenario.Table(header, cells)
}

func total(programs lab.Executed) (n float64) {
	for _, ofAgent := range programs {
		for _, times := range ofAgent {
			n += float64(times)
		}
	}
	return n
}

// inGapText names the programs that were started inside the write gaps.
func (r *report) inGapText() string {
	var cells [][]string
	for _, what := range everything {
		for _, a := range r.Agents {
			sums, n := r.inGaps(what, a.Name)
			for _, by := range slices.Sorted(maps.Keys(sums)) {
				var names []string
				for _, name := range slices.Sorted(maps.Keys(sums[by])) {
					names = append(names, fmt.Sprintf("%s %.1f", name, float64(sums[by][name])/n))
				}
				all := fmt.Sprintf("%.1f", total(lab.Executed{by: sums[by]})/n)
				cells = append(cells, []string{what, a.Name, cmp.Or(by, "no action"), all, strings.Join(names, ", ")})
			}
		}
	}
	if len(cells) == 0 {
		return ""
	}
	return "\nPrograms started inside a write gap, on all nodes, by the resource agent whose action started them; " +
		"means.\n\n" +
		scenario.Table([]string{"figure", "system", "started by", "programs", "which"}, cells)
}

// inGaps adds up the programs inside a system's gaps of one kind, and counts those gaps.
func (r *report) inGaps(what, agent string) (sums lab.Executed, n float64) {
	sums = lab.Executed{}
	for _, f := range r.Faults {
		if f.What != what || f.Agent != agent || !f.Measured || f.Spent == nil {
			continue
		}
		n++
		for by, programs := range f.Spent.InGap {
			if sums[by] == nil {
				sums[by] = map[string]int{}
			}
			for name, times := range programs {
				sums[by][name] += times
			}
		}
	}
	return sums, n
}

package main

import (
	"fmt"
	"math"
	"slices"
	"strings"

	"pgsqlms/test/scenario"
)

// repairFigures is one repair of a lost primary that has diverged. Times are seconds.
type repairFigures struct {
	Agent    string    `json:"agent"`
	Turn     int       `json:"turn"`
	Way      repairWay `json:"way"`
	MB       int       `json:"database_mb"`
	Node     string    `json:"node"`
	Measured bool      `json:"measured"` // the node was rewound and streams, whatever went wrong afterwards
	// Took ends when all nodes stream. It begins when the node gets its power back, or with a person's first command.
	Took           float64     `json:"took"`
	SinceLoss      float64     `json:"since_loss,omitempty"` // the same end; only where no person acts
	DivergedBytes  int         `json:"diverged_bytes"`
	SourceWALBytes int64       `json:"source_wal_bytes"` // the new primary's pg_wal, which pg_rewind copies
	Disk           diskFigures `json:"disk_bytes"`
	Output         []string    `json:"output,omitempty"` // of pgsqlms rejoin
	Error          string      `json:"error,omitempty"`
}

// repairPlays are the turns of one system, way and size.
type repairPlays []repairFigures

func (r *report) repairPlays(agent string, way repairWay, mb int) repairPlays {
	return slices.DeleteFunc(slices.Clone(r.Repairs), func(f repairFigures) bool {
		return f.Agent != agent || f.Way != way || f.MB != mb
	})
}

// of summarizes one figure of the turns that were measured.
func (p repairPlays) of(figure func(repairFigures) float64) summary {
	var all []float64
	for _, f := range p {
		if f.Measured {
			all = append(all, figure(f))
		}
	}
	return summarize(all)
}

func (p repairPlays) took() summary { return p.of(func(f repairFigures) float64 { return f.Took }) }

func (p repairPlays) beside() summary {
	return p.of(func(f repairFigures) float64 { return float64(f.Disk.Beside) })
}

func (p repairPlays) failed() int { return len(p) - p.took().N }

// repairSizes are the sizes that were played, in MB and in order.
func (r *report) repairSizes() []int {
	var sizes []int
	for _, f := range r.Repairs {
		sizes = append(sizes, f.MB)
	}
	slices.Sort(sizes)
	return slices.Compact(sizes)
}

// repairsText is the table of the repairs.
func (r *report) repairsText() string {
	var cells [][]string
	for _, mb := range r.repairSizes() {
		for _, way := range []repairWay{bySystem, byCommand, byHand} {
			for _, a := range r.Agents {
				if plays := r.repairPlays(a.Name, way, mb); len(plays) > 0 {
					cells = append(cells,
						append([]string{fmt.Sprintf("%d MB", mb), string(way), a.Name}, plays.cells()...))
				}
			}
		}
	}
	if len(cells) == 0 {
		return ""
	}
	header := []string{"database", "repaired", "system", "n", "failed", "median", "min", "max", "from the loss",
		"diverged", "primary's pg_wal",
		"data directory grew", "beside it, at most"}
	return "\nTime until all nodes stream again after a lost primary that has diverged: from its return, or from a " +
		"person's first command.\nThe later columns are medians, but for the last.\n\n" + scenario.Table(header, cells)
}

func (p repairPlays) cells() []string {
	took := p.took()
	cells := []string{fmt.Sprint(took.N), fmt.Sprint(p.failed())}
	if took.N == 0 {
		return append(cells, slices.Repeat([]string{"-"}, 8)...)
	}
	loss := "-"
	if p[0].Way == bySystem {
		loss = seconds(p.of(func(f repairFigures) float64 { return f.SinceLoss }).Median)
	}
	return append(cells, seconds(took.Median), seconds(took.Min), seconds(took.Max), loss,
		fmt.Sprintf("%.0f kB", p.of(func(f repairFigures) float64 { return float64(f.DivergedBytes) }).Median/1024),
		megabytes(p.of(func(f repairFigures) float64 { return float64(f.SourceWALBytes) }).Median),
		megabytes(p.of(func(f repairFigures) float64 { return float64(f.Disk.Growth) }).Median),
		megabytes(p.beside().Max))
}

func megabytes(bytes float64) string { return fmt.Sprintf("%d MB", int(math.Round(bytes/(1<<20)))) }

// repairComplaints tell what could not be played to its end.
func (r *report) repairComplaints() string {
	var b strings.Builder
	for _, f := range r.Repairs {
		if f.Error != "" {
			fmt.Fprintf(&b, "\n%s, %d MB, %s, turn %d: %s\n", f.Agent, f.MB, f.Way, f.Turn, f.Error)
		}
	}
	return b.String()
}

// mostBeside is what a repair may put beside the data: the diverged WAL, which may touch two segments, and the node's
// own files.
const mostBeside = 33 << 20

// repairBudgets are those of an agent's repairs, at each size that was played. A repair that failed misses them.
func (r *report) repairBudgets(a agent) []budget {
	if !a.ours() {
		return nil
	}
	var all []budget
	for _, mb := range r.repairSizes() {
		itself, command := r.repairPlays(a.Name, bySystem, mb), r.repairPlays(a.Name, byCommand, mb)
		both := slices.Concat(itself, command)
		toFloor := ratio(command.took(), r.repairPlays(a.Name, byHand, mb).took())
		beside, at := most(both.beside()), fmt.Sprintf(", at %d MB", mb)
		all = append(all,
			command.all(judged("rejoin: at most 1.5 times pg_rewind and a start by hand"+at, a, toFloor, toFloor <= 1.5,
				"%.2f", toFloor)),
			both.all(judged("repair and rejoin: at most two WAL segments beside the data"+at, a, beside,
				beside <= mostBeside, "%s", megabytes(beside))))
	}
	return all
}

// all does not let a budget be met where one of the repairs has failed.
func (p repairPlays) all(b budget) budget {
	if failed := p.failed(); failed > 0 {
		b.Found, b.Verdict = fmt.Sprintf("%s, and %d without an end", b.Found, failed), notMet
	}
	return b
}

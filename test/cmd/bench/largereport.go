package main

import (
	"fmt"
	"slices"

	"pgsqlms/test/scenario"
)

// What is compared on a large database.
const (
	bareClone          = "pg_basebackup alone"
	bareRewind         = "pg_rewind alone"
	bareRewindAndStart = "pg_rewind, until the standby streams"
	joinCommand        = "join"
	rejoinInPlace      = "rejoin --checkpoint --in-place"
	rejoinBeside       = "rejoin --checkpoint"
)

// largeFigure is the time of one command on a large database.
type largeFigure struct {
	Database string  `json:"database"` // its size
	What     string  `json:"what"`
	Took     float64 `json:"took"` // seconds
	Output   string  `json:"output,omitempty"`
}

func (r *report) largeTook(database, what string) summary {
	var all []float64
	for _, f := range r.Large {
		if f.Database == database && f.What == what {
			all = append(all, f.Took)
		}
	}
	return summarize(all)
}

// largeKinds returns the values of one field of the figures, in the order of their first use.
func (r *report) largeKinds(field func(largeFigure) string) (kinds []string) {
	for _, f := range r.Large {
		if !slices.Contains(kinds, field(f)) {
			kinds = append(kinds, field(f))
		}
	}
	return kinds
}

func (r *report) largeDatabases() []string {
	return r.largeKinds(func(f largeFigure) string { return f.Database })
}

// largeText is the table of the commands on large databases.
func (r *report) largeText() string {
	var cells [][]string
	for _, what := range r.largeKinds(func(f largeFigure) string { return f.What }) {
		row := []string{what}
		for _, database := range r.largeDatabases() {
			cell := "-"
			if took := r.largeTook(database, what); took.N > 0 {
				cell = fmt.Sprintf("%s (%.2f to %.2f, n=%d)", seconds(took.Median), took.Min, took.Max, took.N)
			}
			row = append(row, cell)
		}
		cells = append(cells, row)
	}
	if len(cells) == 0 {
		return ""
	}
	return "\nCommands on large databases, with the median of their times.\n\n" +
		scenario.Table(append([]string{""}, r.largeDatabases()...), cells)
}

// largeBudgets compare the commands that copy data with the program that does the copying.
func (r *report) largeBudgets(a agent) (all []budget) {
	for _, database := range r.largeDatabases() {
		for _, pair := range [][2]string{
			{joinCommand, bareClone}, {rejoinInPlace, bareRewind}, {rejoinBeside, bareRewind},
		} {
			own, bare := r.largeTook(database, pair[0]), r.largeTook(database, pair[1])
			if own.N == 0 || bare.N == 0 {
				continue
			}
			limit := 1.2*bare.Median + 5
			name := fmt.Sprintf("%s: at most 1.2 times %s plus 5 s, at %s", pair[0], pair[1], database)
			all = append(all,
				judged(name, a, own.Median, own.Median <= limit, "%s of %s", seconds(own.Median), seconds(limit)))
		}
	}
	return all
}

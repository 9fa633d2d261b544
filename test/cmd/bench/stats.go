package main

import (
	"fmt"
	"math"
	"slices"
)

// summary is what is told of a series of figures.
type summary struct {
	N      int     `json:"n"`
	Median float64 `json:"median"`
	Min    float64 `json:"min"`
	Max    float64 `json:"max"`
}

func summarize(figures []float64) summary {
	if len(figures) == 0 {
		return summary{}
	}
	sorted := slices.Sorted(slices.Values(figures))
	n := len(sorted)
	return summary{N: n, Median: (sorted[(n-1)/2] + sorted[n/2]) / 2, Min: sorted[0], Max: sorted[n-1]}
}

// ratio of two medians; NaN when one is missing.
func ratio(a, b summary) float64 {
	if a.N == 0 || b.N == 0 || b.Median == 0 {
		return math.NaN()
	}
	return a.Median / b.Median
}

// spread is the distance between the extremes, as a share of the median.
func (s summary) spread() string {
	if s.N < 2 || s.Median == 0 {
		return "-"
	}
	return fmt.Sprintf("%.0f %%", 100*(s.Max-s.Min)/s.Median)
}

// text is the median with the extremes.
func (s summary) text(unit string) string {
	return fmt.Sprintf("%.2f %s (%.2f to %.2f, n=%d)", s.Median, unit, s.Min, s.Max, s.N)
}

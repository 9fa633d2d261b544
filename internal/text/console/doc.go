// Package console formats output for terminals: tables, wrapped text, colors, the progress of a copy, sizes, durations
// and times. It knows nothing about clusters.
package console

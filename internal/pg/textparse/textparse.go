// Package textparse has the helpers shared by the parsers of program output and /proc files.
package textparse

import "strings"

// Labelled parses lines of the form "label: value" and returns the values of each label.
func Labelled(output string) map[string][]string {
	values := map[string][]string{}
	for line := range strings.Lines(output) {
		label, value, found := strings.Cut(line, ":")
		if found {
			values[label] = append(values[label], strings.TrimSpace(value))
		}
	}
	return values
}

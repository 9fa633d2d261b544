package metadata

import "strings"

// Metric is a figure for Prometheus.
type Metric struct {
	Name   string
	Labels string // beside resource, which all have
	Help   string
}

func writeMetricsSection(b *strings.Builder, metrics []Metric) {
	if len(metrics) == 0 {
		return
	}
	b.WriteString("\n## Metrics\n\n`pgsqlms status --output prometheus` prints these metrics, and `pgsqlms http` " +
		"serves them at `/metrics`. All are gauges with the label `resource`; further labels are in braces. The " +
		"label `code` is a [problem code](reference-messages.md#problem-codes). A metric is absent if its value is " +
		"not known, or if there is nothing to report.\n\n")
	for _, m := range metrics {
		if m.Labels != "" {
			m.Name += "{" + m.Labels + "}"
		}
		writeEntry(b, code(m.Name), m.Help)
	}
}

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
	b.WriteString("\n## Metrics\n\nOf `pgsqlms status --output prometheus` and of `/metrics`. All are gauges with " +
		"the label `resource`. One that is not known, or has nothing to say, is absent.\n\n")
	writeRow(b, "metric", "further labels", "meaning")
	writeRule(b, 3)
	for _, m := range metrics {
		writeRow(b, code(m.Name), m.Labels, m.Help)
	}
	b.WriteString("\nThe label `code` is a [problem code](reference-messages.md#problem-codes).\n")
}

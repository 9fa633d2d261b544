package pages

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
)

// Each sample of commands.md is a part of what the command prints.
func TestSamplesAreRealOutput(t *testing.T) {
	page := read(t, "docs/commands.md")
	for title, golden := range map[string]string{
		"pgsqlms status":       "status/healthy",
		"An unhealthy cluster": "status/diverged",
		"pgsqlms check":        "check/badly",
		"pgsqlms switchover":   "switchover/healthy",
		"pgsqlms rejoin":       "rejoin/diverged",
		"pgsqlms explain":      "explain/failover",
		"pgsqlms history":      "history/full",
	} {
		file := "internal/operator/testdata/" + golden + ".txt"
		sample := blockUnder(page, title)
		assert.True(t, sample != "" && strings.Contains(read(t, file), sample), "%s does not have:\n%s", file, sample)
	}
}

package pages

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
)

// sampleOutput returns a golden file of the commands, with the name that init gives the virtual IP.
func sampleOutput(t *testing.T, golden string) string {
	return strings.ReplaceAll(read(t, "internal/commands/testdata/"+golden+".txt"), "pgsql-vip", "pgsqld-ip")
}

// Each sample of commands.md is a part of what the command prints.
func TestSamplesAreRealOutput(t *testing.T) {
	page := read(t, "docs/commands.md")
	for title, golden := range map[string]string{
		"pgsqlms status":  "status/healthy",
		"pgsqlms check":   "check/badly",
		"pgsqlms history": "history/full",
	} {
		sample := blockUnder(page, title)
		assert.True(t, sample != "" && strings.Contains(sampleOutput(t, golden), sample), "%s does not have:\n%s",
			golden, sample)
	}
}

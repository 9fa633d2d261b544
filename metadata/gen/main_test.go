package main

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/commands"
	"pgsqlms/metadata"
)

func TestTheCheckedInPagesAreCurrent(t *testing.T) {
	all, err := pages("../..")
	require.NoError(t, err)
	for name, text := range all {
		written, err := os.ReadFile(filepath.Join("../..", name))
		require.NoError(t, err)
		require.Equal(t, text, string(written), `%s is stale: run "make reference"`, name)
	}
}

// Every command has its fields, with the comments and the constants of the source.
func TestFieldsOfTheCommands(t *testing.T) {
	all, _, err := commands.Manual()
	require.NoError(t, err)
	documents, err := objects("../..", all)
	require.NoError(t, err)
	fields := map[string][]metadata.Field{}
	for _, o := range documents {
		assert.NotEmpty(t, o.Fields, o.Name)
		fields[o.Name] = o.Fields
	}
	for _, c := range all {
		if c.Name != "alert" {
			assert.Contains(t, fields, c.Name, "its type is to be called %sView", c.Name)
		}
	}
	assert.Contains(t, fields["status"], metadata.Field{Path: "resource", Type: "string"})
	assert.Contains(t, fields["status"], metadata.Field{
		Path: "nodes[].role", Type: "string", Meaning: "`primary`, `standby`",
	})
	assert.Contains(t, fields["check"], metadata.Field{Path: "findings[]", Type: "finding"})
	assert.Contains(t, fields["a finding"], metadata.Field{
		Path: "level", Type: "string", Meaning: "`ok`, `warning`, `error`, `unknown`",
	})
}

// Each command lists only its own outcomes, and together they list every constant of the type.
func TestOutcomesOfTheCommands(t *testing.T) {
	s, err := readSource("../..")
	require.NoError(t, err)
	listed := map[string][]string{}
	var all []string
	for _, command := range []string{"switchover", "restart", "rejoin", "config set"} {
		for _, f := range s.fields(viewOf(command), "") {
			if f.Path == "outcome" {
				listed[command] = strings.Split(strings.ReplaceAll(f.Meaning, "`", ""), ", ")
			}
		}
		all = append(all, listed[command]...)
	}
	slices.Sort(all)
	assert.ElementsMatch(t, s.values["procedure.Outcome"], slices.Compact(all))
	assert.NotContains(t, listed["switchover"], "stopped")
	assert.NotContains(t, listed["switchover"], "not streaming")
}

package main

import (
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestWhatIsMeasuredForThePublishedFigures(t *testing.T) {
	file := filepath.Join(t.TempDir(), "pgsqlms")
	require.NoError(t, os.WriteFile(file, nil, 0o755))
	o, err := parse([]string{"-published", file}, io.Discard)
	require.NoError(t, err)
	var measured []string
	for _, a := range o.agents {
		what := slices.DeleteFunc(slices.Clone(o.what), func(what string) bool { return !o.measures(a, what) })
		measured = append(measured, a.Name+": "+strings.Join(what, " "))
	}
	assert.Equal(t, []string{
		"pgsqlms: monitor switchover kill-pg kill-node repair rejoin",
		"paf: monitor switchover kill-pg kill-node",
		"patroni: switchover kill-pg kill-node repair",
		"pgsqlms migrated: switchover",
		"pgsqlms equal: switchover kill-pg kill-node",
		"patroni equal: switchover kill-pg kill-node",
		"pgsqlms equal at 25 %: switchover kill-pg",
		"patroni equal at 25 %: switchover kill-pg",
	}, measured)
	assert.Equal(t, leastTTL, o.detection)

	_, err = parse([]string{"-published", file, "-cpu", "50"}, io.Discard)
	assert.ErrorContains(t, err, "-cpu cannot be combined with -published")
}

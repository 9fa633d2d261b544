package faults

import (
	"errors"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/commands/shared/cli"
	"pgsqlms/internal/commands/status"
	"pgsqlms/test/lab"
)

// In the good failover, row 3 is in doubt and row 4 was refused.
func TestTheRestoreIsComparedWithTheLedger(t *testing.T) {
	for name, c := range map[string]struct {
		change func(*Evidence)
		figure string
		breach string
	}{
		"all rows": {func(*Evidence) {}, "5 of 5 rows restored", ""},
		"it stops at a gap": {
			func(e *Evidence) { delete(e.Restored.Rows, 5); delete(e.Restored.Rows, 6) },
			"3 of 5 rows restored", "lacks 2 of 5 rows: 5 6; the archive has the history files [3]",
		},
		"a row in doubt that the primary has": {func(e *Evidence) { delete(e.Restored.Rows, 3) },
			"4 of 5 rows restored", "lacks 1 of 5 rows: 3"},
		"a row in doubt that came late": {func(e *Evidence) { delete(e.Stored, 3) }, "4 of 4 rows restored", ""},
		"a row that the failover lost": {func(e *Evidence) {
			delete(e.Stored, 2)
			delete(e.Restored.Rows, 2)
		}, "4 of 4 rows restored", ""},
		"a row of an abandoned timeline": {func(e *Evidence) { delete(e.Stored, 2) }, "4 of 4 rows restored",
			"has 1 rows that the primary has not: 2"},
		"a segment is missing": {func(e *Evidence) { e.Restored.Lacks = errors.New("0/B000028") },
			"5 of 5 rows restored", "is not complete: 0/B000028"},
		"a gap is reported": {func(e *Evidence) { e.Restored.Gaps = []string{"on n2: lacks WAL"} },
			"5 of 5 rows restored", "does not rule out a gap: on n2: lacks WAL"},
		"it does not open": {func(e *Evidence) {
			e.Restored.Err = errors.New("FATAL")
		}, "not restored", "has failed: FATAL"},
	} {
		t.Run(name, func(t *testing.T) {
			e, a := good()
			e.Mode, e.Restored = Async, &Restored{Rows: maps.Clone(e.Stored), Histories: []string{"3"}}
			c.change(&e)
			assert.Equal(t, c.figure, Check(e, a)[8].Figure)
			breaches := breachesOf(e, a)
			if c.breach == "" {
				assert.Empty(t, breaches)
				return
			}
			require.Len(t, breaches, 1)
			assert.Equal(t, I9, breaches[0].Invariant)
			assert.Contains(t, breaches[0].Text, c.breach)
		})
	}
}

// onFile makes an empty archive, and returns a function that runs one of its commands on a file with a text.
func onFile(t *testing.T) (dir string, run func(command, text string) error) {
	t.Helper()
	dir = t.TempDir()
	require.NoError(t, os.Mkdir(filepath.Join(dir, archiveName), 0o755))
	return dir, func(command, text string) error {
		require.NoError(t, os.WriteFile(filepath.Join(dir, "file"), []byte(text), 0o644))
		return exec.Command("sh", "-c",
			strings.NewReplacer(lab.SharedInNode, dir, "%p", dir+"/file", "%f", "name").Replace(command)).Run()
	}
}

func TestTheArchiveOverwritesNothing(t *testing.T) {
	dir, run := onFile(t)
	require.NoError(t, run(archiveCommand, "first"))
	require.Error(t, run(archiveCommand, "second"))
	text, err := os.ReadFile(filepath.Join(dir, archiveName, "name"))
	require.NoError(t, err)
	assert.Equal(t, "first", string(text))
}

func TestAnArchiveThatIsAwayTakesAndGivesNothing(t *testing.T) {
	dir, run := onFile(t)
	away := filepath.Join(dir, awayName)
	for _, command := range []string{archiveCommand, restoreCommand} {
		require.NoError(t, os.WriteFile(away, nil, 0o644))
		require.Error(t, run(command, "WAL"))
		require.NoError(t, os.Remove(away))
		require.NoError(t, run(command, "WAL"))
	}
}

func TestAGapIsFoundInEveryListOfTheStatus(t *testing.T) {
	assert.Equal(t, []string{"a", "b", "c"}, gapsIn(status.View{
		Problems: []cli.Remark{{Code: "archiving-fails", Text: "no gap"}, {Code: "archive-gap", Text: "a"}},
		Notices:  []cli.Remark{{Code: "archive-gap", Text: "b"}},
		Unknown:  []cli.Remark{{Code: "cib-unknown", Text: "c"}},
	}))
}

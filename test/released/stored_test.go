package released

import (
	"encoding/json"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/commands/setup"
	"pgsqlms/internal/commands/setup/setuptest"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/election"
	"pgsqlms/internal/pg/conftext"
	"pgsqlms/internal/store/journal"
	"pgsqlms/internal/store/recordfile"
)

// stored has a directory for each release, with what that release's own code has written. The newest must read each
// sample without a loss: it writes the same again.
const stored = "testdata/stored/"

func TestRecordsInTheCIBAreRead(t *testing.T) {
	for _, file := range samples(t, stored+"*/cib-records.txt") {
		for _, text := range lines(t, file) {
			record, err := election.ParseRecord(text)
			require.NoError(t, err, file)
			assert.Equal(t, text, record.String(), file)
		}
	}
}

func TestNotesInTheCIBAreRead(t *testing.T) {
	for _, file := range samples(t, stored+"*/cib-adoptions.txt") {
		text := lines(t, file)[0]
		cib := crm.CIB{Properties: map[string]string{"pgsqlms.adoptions-pgsqld": text}}
		assert.Equal(t, text, journal.AdoptionNotes(journal.Adoptions(cib, "pgsqld")), file)
	}
	for _, file := range samples(t, stored+"*/cib-repairs.txt") {
		text := lines(t, file)[0]
		cib := crm.CIB{Properties: map[string]string{crm.RepairsProperty("pgsqld", "n1"): text}}
		assert.Equal(t, text, journal.RepairNotes(journal.KnownRepairs(cib, "pgsqld", nil), "n1"), file)
	}
	for _, file := range samples(t, stored+"*/cib-pools.txt") {
		pools, err := crm.CIB{Properties: map[string]string{"pgsqlms.pools-pgsqld": lines(t, file)[0]}}.Pools("pgsqld")
		require.NoError(t, err, file)
		assert.Equal(t, []string{"host=pool1 user=admin dbname=rw", "host=/run/postgresql port=6433 user=admin"}, pools)
	}
}

func TestRecordFilesAreRead(t *testing.T) {
	for _, file := range samples(t, stored+"*/*.record") {
		// The agent reads only a file that belongs to its user, and the checkout may not.
		own := recordfile.File{Path: filepath.Join(t.TempDir(), "pgsqld.record")}
		setuptest.Write(t, own.Path, setuptest.ContentOf(t, file))
		found, err := own.Read()
		require.NoError(t, err, file)
		assert.Equal(t, strings.TrimSpace(setuptest.ContentOf(t, file)), recordfile.Encode(found), file)
	}
}

func TestJournalsAreRead(t *testing.T) {
	for _, file := range samples(t, stored+"*/*.journal") {
		entries, err := journal.Read(file, filepath.Join(t.TempDir(), "none"))
		require.NoError(t, err, file)
		// The entry of an action's end replaces that of its beginning.
		ended := slices.DeleteFunc(lines(t, file), func(s string) bool { return strings.Contains(s, `"begun":true`) })
		require.Len(t, entries, len(ended), file)
		for n, e := range entries {
			again, err := json.Marshal(e)
			require.NoError(t, err)
			assert.JSONEq(t, ended[n], string(again), file)
		}
	}
}

func TestTheBlocksOfInitAreRead(t *testing.T) {
	for _, file := range samples(t, stored+"*/pgsqld.blocks") {
		p := setup.Planner{Builder: setuptest.NewBuilder(t)}
		p.Layout.DataDir = "/var/lib/postgresql/data"
		setuptest.Write(t, p.BlockCopyFile().Path, setuptest.ContentOf(t, file))
		copied := p.LastBlocks()
		again, err := json.Marshal(copied)
		require.NoError(t, err)
		assert.JSONEq(t, setuptest.ContentOf(t, file), string(again), file)

		linesOf := func(block conftext.Block, name string) []string {
			found, err := block.Find(setuptest.ContentOf(t, filepath.Join(filepath.Dir(file), name)))
			require.NoError(t, err, file)
			return found.Lines
		}
		assert.Equal(t, copied.Settings, linesOf(conftext.Cluster, "postgresql.conf"), file)
		assert.Equal(t, copied.Clients, linesOf(conftext.Clients, "pg_hba.conf"), file)
	}
}

// samples returns the files that match a pattern, and wants at least one.
func samples(t *testing.T, pattern string) []string {
	t.Helper()
	files, err := filepath.Glob(pattern)
	require.NoError(t, err)
	require.NotEmpty(t, files, pattern)
	return files
}

func lines(t *testing.T, file string) []string {
	t.Helper()
	return strings.Split(strings.TrimSpace(setuptest.ContentOf(t, file)), "\n")
}

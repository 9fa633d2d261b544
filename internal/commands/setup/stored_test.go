package setup

import (
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/assert"

	"pgsqlms/internal/commands/setup/setuptest"
	"pgsqlms/internal/store/recordfile"
)

const storedSystem, storedDataDir = "7727394419886271268", "/var/lib/postgresql/data"

// withStored returns a planner on a node that has a file as a release has written it.
func withStored(t *testing.T, sample string) *Planner {
	p := newPlanner(t)
	p.Layout.DataDir = storedDataDir
	setuptest.Write(t, filepath.Join(p.Root, recordfile.DefaultDir, filepath.Base(sample)),
		setuptest.ContentOf(t, "../../../test/released/testdata/stored/"+sample))
	return p
}

func TestTheStoredNoteOfUnfinishedDataIsRead(t *testing.T) {
	found, _ := withStored(t, "0.5.0/pgsqld.unfinished-data").interruptedFilling()
	assert.Equal(t, filling{DataDir: storedDataDir, System: storedSystem, Tablespaces: []string{"/srv/space"}}, found)
}

func TestTheStoredMarkOfAnUncomparedCloneIsRead(t *testing.T) {
	p := &joinPlanner{Planner: *withStored(t, "0.5.0/pgsqld.uncompared-clone")}
	assert.False(t, p.isUncomparedClone(), "it is of another database")
	p.source.report.System = storedSystem
	assert.True(t, p.isUncomparedClone())
}

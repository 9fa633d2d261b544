package leave

import (
	"encoding/json"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/commands/setup/setuptest"
	"pgsqlms/internal/store/recordfile"
)

func TestTheStoredNoteIsRead(t *testing.T) {
	p := &planner{Builder: setuptest.NewBuilder(t)}
	stored := setuptest.ContentOf(t, "../../../../test/released/testdata/stored/0.5.0/pgsqld.leave")
	setuptest.Write(t, filepath.Join(p.Root, recordfile.DefaultDir, "pgsqld.leave"), stored)
	assert.Equal(t, "pgsqld", p.unfinished())
	require.NoError(t, decode(p, p.noteFile(), &p.note))
	again, err := json.Marshal(p.note)
	require.NoError(t, err)
	assert.JSONEq(t, stored, string(again))
}

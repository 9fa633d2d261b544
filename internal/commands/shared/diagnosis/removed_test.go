package diagnosis_test

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/commands/shared/diagnosis"
	"pgsqlms/internal/crm"
)

func TestARemovedNodeIsShownOnlyWhilePacemakerWaitsForItsFencing(t *testing.T) {
	corosync := filepath.Join(t.TempDir(), "corosync.conf")
	require.NoError(t,
		os.WriteFile(corosync, []byte("node {\nnodeid: 1\n}\nnode {\nnodeid: 2\n}\nnode {\nnodeid: 3\n}\n"), 0o644))
	f := healthy(t)
	f.write("</nodes>", `<node id="4" uname="n4"/>`)
	f.write("</constraints>", `<rsc_location id="not-on-n4" rsc="pgsqld-clone" node="n4" score="-INFINITY" `+
		`resource-discovery="never"/>`)
	require.Len(t, diagnosis.Of(f.Survey).Nodes, 4)

	f.CIB = f.CIB.WithoutRemovedNodes(corosync)
	assert.Len(t, diagnosis.Of(f.Survey).Nodes, 3)

	f.State.Nodes = append(f.State.Nodes, crm.Node{Name: "n4", Unclean: true})
	assert.True(t, diagnosis.Of(f.Survey).Has(diagnosis.NodeLost))
}

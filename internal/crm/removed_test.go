package crm

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// afterRemoval is what the files and tools of a node show. In the usual case, n1 to n3 have joined the resource, and
// the removed n4 is back in the CIB.
type afterRemoval struct {
	listed, running []int  // the IDs in corosync.conf, and in the running Corosync
	unnamed         bool   // corosync.conf has no names
	joined          []int  // the nodes with the constraint of a join
	entry, state    string // of n4 in the CIB
	shown           string // what crm_mon says of n4
	cached          string // what crm_node says of n4
	replaced        bool   // pgsqlms remove --replace has taken n4 out of the file
}

func (a afterRemoval) cluster(t *testing.T) *Cluster {
	t.Helper()
	dir := t.TempDir()
	write := func(name, text string) {
		require.NoError(t, os.WriteFile(filepath.Join(dir, name), []byte(text), 0o755))
	}
	tool := func(name, output string) { write(name, "#!/bin/sh\ncat <<'END'\n"+output+"\nEND\n") }
	each := func(ids []int, format string) string {
		var b strings.Builder
		for _, id := range ids {
			fmt.Fprintf(&b, format+"\n", id)
		}
		return b.String()
	}
	three, name := []int{1, 2, 3}, "  name: n%[1]d\n"
	if a.unnamed {
		name = ""
	}
	write("corosync.conf", each(a.listed, "node {\n  ring0_addr: 192.0.2.%[1]d\n"+name+"  nodeid: %[1]d\n}"))
	if a.replaced {
		write(CopyWithNode("corosync.conf", "n4"), "")
	}
	tool("corosync-cmapctl", each(a.running,
		"nodelist.node.%[1]d.name (str) = n%[1]d\nnodelist.node.%[1]d.nodeid (u32) = %[1]d"))
	tool("crm_node", each(three, "%[1]d n%[1]d member")+a.cached)
	tool("crm_mon", "<pacemaker-result><nodes>"+each(three, `<node name="n%d" online="true"/>`)+
		`<node name="n4" `+a.shown+"/></nodes></pacemaker-result>")
	tool("cibadmin", "<cib><configuration><nodes>"+each(three, `<node id="%[1]d" uname="n%[1]d"/>`)+a.entry+
		`</nodes><resources><clone id="db"><primitive id="pg" class="ocf" provider="heartbeat" type="pgsqlms"/>`+
		"</clone></resources><constraints>"+each(a.joined, `<rsc_location id="db-joined-by-n%[1]d" rsc="db" `+
		`node="n%[1]d" score="0" resource-discovery="exclusive"/>`)+
		`</constraints></configuration><status><node_state uname="n4" `+a.state+"/></status></cib>")
	c := New(dir, nil)
	c.corosyncFile = filepath.Join(dir, "corosync.conf")
	return c
}

func TestWhichNodeCountsAsRemoved(t *testing.T) {
	three, four := []int{1, 2, 3}, []int{1, 2, 3, 4}
	for name, c := range map[string]struct {
		change                    func(*afterRemoval)
		inCIB, inState, forgotten bool
	}{
		"it is back in the CIB":      {change: func(*afterRemoval) {}, forgotten: true},
		"the cache has lost it":      {change: func(a *afterRemoval) { a.cached = "" }, forgotten: true},
		"the file has no names":      {change: func(a *afterRemoval) { a.unnamed = true }, forgotten: true},
		"Corosync has not reloaded":  {change: func(a *afterRemoval) { a.running = four }},
		"Corosync lists no nodes":    {change: func(a *afterRemoval) { a.running = nil }},
		"it has yet to be fenced":    {func(a *afterRemoval) { a.shown = `unclean="true"` }, false, true, true},
		"it is only in the cache":    {func(a *afterRemoval) { a.entry = "" }, false, true, true},
		"it has joined":              {func(a *afterRemoval) { a.joined = four }, true, true, true},
		"any node may have data":     {func(a *afterRemoval) { a.joined = nil }, true, true, true},
		"it is only offline":         {func(a *afterRemoval) { a.listed, a.unnamed = four, true }, true, true, false},
		"the file has no nodes":      {func(a *afterRemoval) { a.listed = nil }, true, true, false},
		"it is a member":             {func(a *afterRemoval) { a.state = `in_ccm="true"` }, true, true, false},
		"it is a member since 2.1.7": {func(a *afterRemoval) { a.state = `in_ccm="1700000000"` }, true, true, false},
		"it is being replaced":       {func(a *afterRemoval) { a.replaced, a.running = true, four }, true, true, false},
		"it has an attribute": {change: func(a *afterRemoval) {
			a.entry = `<node id="4" uname="n4"><instance_attributes><nvpair name="standby" value="on"/>` +
				"</instance_attributes></node>"
		}},
	} {
		t.Run(name, func(t *testing.T) {
			a := afterRemoval{
				listed: three, running: three, joined: three, entry: `<node id="4" uname="n4"/>`,
				state: `in_ccm="false"`, shown: `online="false"`, cached: "4 n4 lost",
			}
			c.change(&a)
			cluster, nodes := a.cluster(t), map[bool][]string{false: {"n1", "n2", "n3"}, true: {"n1", "n2", "n3", "n4"}}

			cib, err := cluster.CIB(t.Context())
			require.NoError(t, err)
			assert.Equal(t, nodes[c.inCIB], cib.NodeNames)
			state, err := cluster.State(t.Context())
			require.NoError(t, err)
			assert.Equal(t, len(nodes[c.inState]), state.Members())
			removed, err := cluster.RemovedNodes(t.Context())
			require.NoError(t, err)
			assert.Equal(t, map[bool][]string{true: {"n4"}}[c.forgotten], removed)
		})
	}
}

package setup

import (
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/commands/setup/local"
	"pgsqlms/internal/commands/setup/setuptest"
	"pgsqlms/internal/crm"
)

// clusterOfOne returns a cluster with one node, whose tools print what a new one has.
func clusterOfOne(t *testing.T, name, node string) *crm.Cluster {
	syscall.ForkLock.RLock() // a process that is forked meanwhile would keep a script open for writing
	defer syscall.ForkLock.RUnlock()
	dir := t.TempDir()
	for tool, output := range map[string]string{
		"crm_node": node,
		"crm_mon": `<pacemaker-result><summary/><nodes><node name="` + node +
			`"/></nodes><resources/></pacemaker-result>`,
		"cibadmin": `<cib><configuration><crm_config><cluster_property_set id="a"><nvpair id="b" name="cluster-name" ` +
			`value="` + name +
			`"/></cluster_property_set></crm_config><nodes><node id="1" uname="` + node +
			`"/></nodes></configuration></cib>`,
	} {
		require.NoError(t, os.WriteFile(filepath.Join(dir, tool), []byte("#!/bin/sh\necho '"+output+"'\n"), 0o700))
	}
	return crm.New(dir, nil)
}

func TestAClusterThatCannotRunTheResourceIsRefused(t *testing.T) {
	for found, cluster := range map[string]*crm.Cluster{
		"example cluster":           clusterOfOne(t, "debian", "node1"),
		"node1 is not online yet":   clusterOfOne(t, "pg", "node1"),
		"Pacemaker does not answer": crm.New(t.TempDir(), nil),
	} {
		plan, err := Join(t.Context(), local.Machine{Cluster: cluster, Root: t.TempDir()}, JoinOptions{})
		require.NoError(t, err)
		assert.True(t, plan.Refused())
		assert.Contains(t, plan.Checks[0].Found, found)
	}
}

func TestWeakFencingDoesNotStopARestore(t *testing.T) {
	refuses := func(adopts, fencing bool, constraints string) bool {
		cib, err := crm.ParseCIB(setuptest.AdoptionCIB("Stopped", "old", constraints))
		require.NoError(t, err)
		p := newPlanner(t)
		p.CIB, p.Node = cib, "a"
		p.Adopts, p.State.Fencing = adopts, fencing
		p.checkFencing()
		return p.Refused()
	}
	assert.True(t, refuses(false, true, ""), "an ordinary join")
	assert.False(t, refuses(false, true, setuptest.RebuildOfA))
	assert.False(t, refuses(true, true, ""))
	assert.True(t, refuses(true, false, ""), "fencing is off")
}

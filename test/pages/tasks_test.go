package pages

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// task is what a page has under one heading.
type task struct{ page, heading string }

// Tasks that tests refer to.
var (
	timedSwitchover  = task{"operations.md", "Switchover at a set time"}
	rotation         = task{"operations.md", "Rotate passwords and certificates"}
	rejoinInPlace    = task{"recovery.md", "Rejoin in place"}
	forcedPromotion  = task{"recovery.md", "Force a promotion"}
	twoLost          = task{"recovery.md", "Two of three nodes are lost"}
	getLostRows      = task{"recovery.md", "Get the lost rows back"}
	reportingStandby = task{"topologies.md", "A reporting standby"}
	readOnlyIP       = task{"topologies.md", "A read-only virtual IP"}
	twoNodes         = task{"topologies.md", "Two nodes"}
	qdevice          = task{"topologies.md", "A third vote: qdevice"}
	replaceNode      = task{"nodes.md", "Replace a node"}
	replaceBesideOne = task{"nodes.md", "Replace a node when only one is left"}
	removeNode       = task{"nodes.md", "Remove a node"}
	removeDeadNode   = task{"nodes.md", "Remove a dead node"}
	returnToThree    = task{"nodes.md", "Return to three nodes"}
	networkWork      = task{"nodes.md", "Network work"}
)

// cookbook are the tasks that TestCookbook types in one cluster, in this order. Each can be typed alone.
var cookbook = []task{
	{"operations.md", "Check status"},
	{"operations.md", "Switchover"},
	{"operations.md", "Take a node out of service"},
	{"operations.md", "Stop and start the cluster"},
	{"operations.md", "Maintenance mode"},
	{"operations.md", "Change the monitor intervals"},
	{"recovery.md", "Clear failures"},
	{"recovery.md", "Rejoin a diverged node"},
	{"recovery.md", "Re-clone a standby"},
	{"recovery.md", "Rejoin by hand"},
	{"backups.md", "pg_basebackup"},
	readOnlyIP,
	reportingStandby,
}

// ownCluster are the tasks that other tests type, because they need another kind of cluster.
var ownCluster = []task{timedSwitchover, rotation, rejoinInPlace, forcedPromotion, twoLost, getLostRows, twoNodes, qdevice,
	replaceNode, replaceBesideOne, removeNode, removeDeadNode, returnToThree, networkWork, {"upgrades.md", "Upgrade"}, {"upgrades.md", "The way back"}}

// A heading that is renamed or added would otherwise be noticed only in the lab, or not be typed at all.
func TestEveryTaskIsListed(t *testing.T) {
	listed := slices.Concat(cookbook, ownCluster)
	var found []task
	for _, page := range []string{"operations.md", "recovery.md", "topologies.md", "backups.md", "nodes.md", "upgrades.md"} {
		steps, err := parse(read(t, "docs/"+page))
		require.NoError(t, err, page)
		for _, s := range steps {
			found = append(found, task{page, s.task})
		}
	}
	assert.Subset(t, found, listed)
	assert.Subset(t, listed, slices.DeleteFunc(found, func(k task) bool { return k.page == "backups.md" })) // TestBackups has the rest
	for _, name := range []string{"Commits hang", "Put the setting back"} {
		assert.NotEmpty(t, blockUnder(read(t, "docs/troubleshooting.md"), name), name)
	}
}

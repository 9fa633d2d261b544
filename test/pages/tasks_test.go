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
	forcedPromotion  = task{"recovery.md", "Force a promotion"}
	twoLost          = task{"recovery.md", "Two of three nodes are lost"}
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
}

// ownCluster are the tasks that other tests type, because they need another kind of cluster.
var ownCluster = []task{timedSwitchover, rotation, forcedPromotion, twoLost,
	replaceNode, replaceBesideOne, removeNode, removeDeadNode, returnToThree, networkWork, {"upgrades.md", "Upgrade"}, {"upgrades.md", "The way back"}}

// The tasks of TestRecoveryOnHosts.
var (
	checkFailover   = task{"recovery.md", "After a failover"}
	clearFailures   = task{"recovery.md", "Clear failures"}
	rejoinDiverged  = task{"recovery.md", "Rejoin a diverged node"}
	rejoinInPlace   = task{"recovery.md", "Rejoin in place"}
	reclone         = task{"recovery.md", "Re-clone a standby"}
	replaceDatabase = task{"recovery.md", "Replace another database"}
	rejoinByHand    = task{"recovery.md", "Rejoin by hand"}
	saveRows        = task{"recovery.md", "Save the rows of a diverged node"}
	adoptData       = task{"recovery.md", "Adopt one node's data"}
	bannedRole      = task{"troubleshooting.md", "No node is promoted"}
	hangingCommits  = task{"troubleshooting.md", "Commits hang"}
	failedFencing   = task{"troubleshooting.md", "Fencing does not work"}
	keepPromotion   = task{"troubleshooting.md", "Two primaries"}
	lostSocket      = task{"troubleshooting.md", "The agent cannot ask PostgreSQL"}
	collectEvidence = task{"troubleshooting.md", "Collect the evidence"}
	changeSync      = task{"data-safety.md", "Managed synchronous replication"}

	recoveryTasks = []task{checkFailover, clearFailures, rejoinDiverged, rejoinInPlace, reclone, replaceDatabase, rejoinByHand, saveRows, adoptData,
		bannedRole, hangingCommits, failedFencing, keepPromotion, lostSocket, collectEvidence, changeSync}
)

// The tasks of topologies_lab_test.go.
var (
	addNode            = task{"nodes.md", "Add a node"}
	changeVirtualIP    = task{"nodes.md", "Change the virtual IP"}
	reportingStandby   = task{"topologies.md", "A reporting standby"}
	nodeAttributes     = task{"topologies.md", "Node attributes"}
	delayedStandby     = task{"topologies.md", "A delayed standby"}
	readOnlyIP         = task{"topologies.md", "A read-only virtual IP"}
	twoNodes           = task{"topologies.md", "Two nodes"}
	qdevice            = task{"topologies.md", "A third vote: qdevice"}
	quorumOnlyNode     = task{"topologies.md", "A quorum-only node"}
	synchronousBarman  = task{"topologies.md", "Barman as a synchronous standby"}
	logicalReplication = task{"topologies.md", "Logical replication"}

	topologyTasks = []task{addNode, changeVirtualIP, reportingStandby, nodeAttributes, delayedStandby, readOnlyIP, twoNodes, qdevice, quorumOnlyNode,
		synchronousBarman, logicalReplication}
)

// A heading that is renamed or added would otherwise be noticed only in the lab, or not be typed at all.
func TestEveryTaskIsListed(t *testing.T) {
	listed := slices.Concat(topologyTasks, recoveryTasks, cookbook, ownCluster)
	var found []task
	for _, page := range []string{"operations.md", "recovery.md", "troubleshooting.md", "data-safety.md", "topologies.md", "backups.md", "nodes.md", "upgrades.md"} {
		steps, err := parse(read(t, "docs/"+page))
		require.NoError(t, err, page)
		for _, s := range steps {
			found = append(found, task{page, s.task})
		}
	}
	assert.Subset(t, found, listed)
	assert.Subset(t, listed, slices.DeleteFunc(found, func(k task) bool { return k.page == "backups.md" })) // TestRestoreOnHosts types those
	for _, name := range []string{"Commits hang without sync", "Put the setting back"} {
		assert.NotEmpty(t, blockUnder(read(t, "docs/troubleshooting.md"), name), name)
	}
}

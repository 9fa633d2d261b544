package pages

import (
	"cmp"
	"io/fs"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// task is what a page has under one heading.
type task struct{ page, heading string }

// Tasks that tests refer to.
var (
	clusterWithPcs   = task{"setup.md", "Create the cluster with pcs"}
	forcedPromotion  = task{"recovery.md", "Force a promotion"}
	twoLost          = task{"recovery.md", "Two of three nodes are lost"}
	replaceNode      = task{"nodes.md", "Replace a node"}
	replaceBesideOne = task{"nodes.md", "Replace a node when only one is left"}
	removeNode       = task{"nodes.md", "Remove a node"}
	removeDeadNode   = task{"nodes.md", "Remove a dead node"}
	returnToThree    = task{"nodes.md", "Return to three nodes"}
	droppedTable     = task{"restore.md", "Get a dropped table back"}
	restoreInTime    = task{"restore.md", "Point-in-time recovery"}
	undoRestore      = task{"restore.md", "Undo a restore"}
	leaseOptOut      = task{"fencing.md", "The lease"}
	networkWork      = task{"operations.md", "Network work"}
)

// The tasks of TestRecoveryOnHosts.
var (
	checkFailover   = task{"recovery.md", "After a failover"}
	clearFailures   = task{"recovery.md", "Clear failures"}
	rejoinDiverged  = task{"recovery.md", "Rejoin a diverged node"}
	rejoinInPlace   = task{"recovery.md", "Rejoin in place"}
	reclone         = task{"recovery.md", "Re-clone a standby"}
	rejoinByHand    = task{"recovery.md", "Rejoin by hand"}
	saveRows        = task{"recovery.md", "Save the rows of a diverged node"}
	adoptData       = task{"recovery.md", "Adopt one node's data"}
	bannedRole      = task{"troubleshooting.md", "A constraint bans the promoted role"}
	lostQuorum      = task{"troubleshooting.md", "The cluster has no quorum"}
	uncountedVote   = task{"troubleshooting.md", "A vote does not count"}
	wrongFencing    = task{"troubleshooting.md", "After a wrongly reported fencing"}
	hangWithOwnList = task{"troubleshooting.md", "Commits hang with your own list"}
	hangingCommits  = task{"troubleshooting.md", "Commits hang"}
	failedFencing   = task{"troubleshooting.md", "Fencing does not work"}
	keepPromotion   = task{"troubleshooting.md", "A standby was promoted by hand"}
	lostSocket      = task{"troubleshooting.md", "The agent cannot ask PostgreSQL"}
	collectEvidence = task{"troubleshooting.md", "Collect the evidence"}
	changeSync      = task{"data-safety.md", "Managed synchronous replication"}
)

// The tasks of topologies_lab_test.go.
var (
	addNode            = task{"nodes.md", "Add a node"}
	changeVirtualIP    = task{"nodes.md", "Change the virtual IP"}
	reportingStandby   = task{"topologies.md", "A reporting standby"}
	nodeAttributes     = task{"topologies.md", "Node attributes"}
	delayedStandby     = task{"topologies.md", "A delayed standby"}
	promoteDelayed     = task{"topologies.md", "Promote a delayed standby"}
	readOnlyIP         = task{"topologies.md", "A read-only virtual IP"}
	twoNodes           = task{"two-nodes.md", "Fence devices instead of watchdogs"}
	qdevice            = task{"two-nodes.md", "A qdevice"}
	quorumOnlyNode     = task{"two-nodes.md", "A quorum-only node"}
	synchronousBarman  = task{"topologies.md", "Barman as a synchronous standby"}
	logicalReplication = task{"topologies.md", "Logical replication"}
)

// typedWhole are the pages whose tests go through all headings.
var typedWhole = []string{"quickstart.md", "manual-setup.md"}

var (
	taskInSource  = regexp.MustCompile(`(?:task|\t)\{"([a-z-]+\.md)", "([^"]+)"`)
	numberedSteps = regexp.MustCompile(`(?s)\n1\. .*\n +` + "```sh")
	namedTask     = regexp.MustCompile(`(\w+) += (task\{.*\})`)
)

// testSources returns the other files of this package, with this file's names of tasks replaced by their values.
func testSources(t *testing.T) (sources []string) {
	values := map[string]string{"fencingPage": strconv.Quote(fencingPage)}
	for _, m := range namedTask.FindAllStringSubmatch(read(t, "test/pages/tasks_test.go"), -1) {
		values[m[1]] = m[2]
	}
	word := regexp.MustCompile(`"[^"\n]*"|//.*|\.?\w+`) // a string, a comment or a method is no such name
	for _, name := range append(namesIn(t, "test/pages", "*lab_test.go"), "hosts.go") {
		sources = append(sources, word.ReplaceAllStringFunc(read(t, "test/pages/"+name), func(w string) string {
			return cmp.Or(values[w], w)
		}))
	}
	return sources
}

// A heading that is renamed or added would otherwise be noticed only in the lab, or not be typed at all.
func TestEveryTaskHasATest(t *testing.T) {
	sources, found := testSources(t), map[task]bool{}
	for _, page := range namesIn(t, "docs", "*.md") {
		text := read(t, "docs/"+page)
		steps, err := parse(text)
		require.NoError(t, err, page)
		for _, s := range steps {
			found[task{page, s.task}] = true
		}
		for _, section := range strings.Split(text, "\n## ")[1:] {
			title, body, _ := strings.Cut(section, "\n")
			if k := (task{page, title}); numberedSteps.MatchString(body) {
				assert.True(t, found[k], "%v has numbered steps, but no marked block", k)
			}
		}
	}
	for k := range found {
		assert.True(t, slices.Contains(typedWhole, k.page) || slices.ContainsFunc(sources, func(source string) bool {
			return strings.Contains(source, strconv.Quote(k.page)) && strings.Contains(source, strconv.Quote(k.heading))
		}), "no test names %v", k)
	}
	for _, m := range taskInSource.FindAllStringSubmatch(strings.Join(sources, ""), -1) {
		assert.True(t, found[task{m[1], m[2]}], "%s has no steps under %q", m[1], m[2])
	}
}

// namesIn returns the names of the matching files in a directory of the source tree.
func namesIn(t *testing.T, dir, pattern string) []string {
	t.Helper()
	names, err := fs.Glob(os.DirFS(root+"/"+dir), pattern)
	require.NoError(t, err)
	require.NotEmpty(t, names)
	return names
}

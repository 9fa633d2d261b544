//go:build lab

package mixed

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pgsqlms/internal/crm"
	"pgsqlms/metadata"
	"pgsqlms/test/lab"
)

// upgradedFrom is the commit of 0.5.0, which has no tag.
const upgradedFrom = "410d158964adbee3ef0eb0e47c4f8dcbf29a971e"

// A cluster with a managed list and slots is upgraded one node after the other. Half way, a standby with the newest
// agent changes roles with the others, and the cluster survives the loss of the primary's node.
func TestUpgradeHalfWay(t *testing.T) {
	c := newCluster(t, "the agent of 0.5.0", lab.Config{
		Agent: buildAgentOf(t, upgradedFrom),
		Params: map[string]string{
			metadata.Sync: metadata.SyncPrefer, metadata.Slots: "true", metadata.PauseRestoreCommand: "true",
		},
	}, 2)
	c.awaitMajority()
	c.exchange(c.with(c.other), newest)
	c.survives()
	c.allTell()
	for range len(c.Nodes()) - 1 {
		c.exchange(c.with(c.other), newest)
	}
	c.awaitMajority()
	c.switchover(c.with(newest))
}

// awaitMajority waits until each node has a current record, and counts for the majority.
func (c *cluster) awaitMajority() {
	c.t.Helper()
	require.NoError(c.t, lab.Await(c.ctx, lab.HangLimit, time.Second, func(ctx context.Context) error {
		said, err := c.Run(ctx, "n1", "attrd_updater", "--query", "--all", "--name", crm.StoredAttribute(lab.Resource))
		if err == nil && strings.Count(said, "unbroken=yes majority=yes") != len(c.Nodes()) {
			err = fmt.Errorf("not all nodes count for the majority: %s", said)
		}
		return err
	}))
}

// buildAgentOf builds a commit's agent as it is installed on nodes: static. It returns the path of the file.
func buildAgentOf(t *testing.T, commit string) string {
	t.Helper()
	top, err := filepath.Abs("../..")
	require.NoError(t, err)
	dir := t.TempDir()
	run := func(argv ...string) error {
		cmd := exec.CommandContext(t.Context(), argv[0], argv[1:]...)
		cmd.Dir, cmd.Env = dir, append(os.Environ(), "CGO_ENABLED=0")
		if out, err := cmd.CombinedOutput(); err != nil {
			return fmt.Errorf("%s: %w: %s", cmd, err, out)
		}
		return nil
	}
	git := func(args ...string) error { // whoever owns the checkout
		return run(append([]string{"git", "-c", "safe.directory=" + top, "-C", top}, args...)...)
	}
	if err := git("cat-file", "-e", commit+"^{commit}"); err != nil {
		t.Skipf(`this checkout lacks the commit to upgrade from; "git fetch --unshallow" gets it (%v)`, err)
	}
	archive := filepath.Join(dir, "sources.tar")
	require.NoError(t, git("archive", "-o", archive, commit, "cmd", "internal", "metadata", "go.mod", "go.sum"))
	require.NoError(t, run("tar", "-xf", archive))
	require.NoError(t, run("go", "build", "-trimpath", "-buildvcs=false", "-ldflags=-s -w", "./cmd/pgsqlms"))
	return filepath.Join(dir, "pgsqlms")
}

// allTell has the commands of each node read what both agents have written: record, attributes and journal.
func (c *cluster) allTell() {
	c.t.Helper()
	primary, err := c.Primary(c.ctx)
	require.NoError(c.t, err)
	for _, n := range c.Nodes() {
		for command, field := range map[string]string{"status": "upstream", "history": "to"} {
			names := regexp.MustCompile(`"` + field + `": *"([^"]+)"`)
			require.NoError(c.t, lab.Await(c.ctx, lab.HangLimit, time.Second, func(ctx context.Context) error {
				said, err := c.Run(ctx, n.Name, c.Agent(), command, "--output", "json")
				named := names.FindAllStringSubmatch(said, -1)
				if err == nil && (len(named) == 0 || named[len(named)-1][1] != primary) {
					err = fmt.Errorf("%s is not the last one named in %s", primary, said)
				}
				return err
			}), "%s of %s", command, c.has[n.Name])
		}
		said, err := c.Run(c.ctx, n.Name, c.Agent(), "explain", "--output", "json")
		require.NoError(c.t, err, "explain of %s", c.has[n.Name])
		require.Contains(c.t, said, `"`+primary+`"`)
	}
}

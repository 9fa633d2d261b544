//go:build lab && matrix

package mixed

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pgsqlms/internal/election"
	"pgsqlms/internal/recordfile"
	"pgsqlms/test/lab"
	"pgsqlms/test/released"
)

// n3 may not be the primary, and alone has the last commits when n1 is lost. One of the standbys, and in one case n1,
// has an agent that knows nothing of such nodes. No commit is lost, and at worst the promotion waits until that agent
// is upgraded and n1 is back.
func TestUnequalNodesBesideAnOlderAgent(t *testing.T) {
	if _, err := released.Versions(t.Context()); errors.Is(err, released.ErrNoHistory) {
		t.Skip(err)
	}
	file := filepath.Join(t.TempDir(), "pgsqlms")
	require.NoError(t, released.Build(t.Context(), released.Second, file))
	for _, one := range []struct {
		name            string
		older           []string
		promoted        string
		kind, meanwhile func(*cluster)
	}{
		{"banned, and an older candidate", []string{"n2"}, "n1", (*cluster).banN3, (*cluster).upgradeN2AndBootN1},
		{"banned, and older", []string{"n3"}, "n2", (*cluster).banN3, func(*cluster) {}},
		{"delayed, and an older candidate of a new primary", []string{"n2"}, "n1", (*cluster).delayN3,
			func(c *cluster) {
				c.upgradeN2WhenN3HasGivenUp()
				c.bootN1WhenAwaited()
			}},
		// An older primary names no system identifier in the record. So n2 counts at once after its upgrade, and need
		// not wait for n1.
		{"delayed, and an older candidate", []string{"n1", "n2"}, "n2", (*cluster).delayN3,
			(*cluster).upgradeN2WhenN3HasGivenUp},
		{"delayed, and older", []string{"n3"}, "n3", (*cluster).delayN3, func(*cluster) {}},
		// only its own agent would tell of the delay
	} {
		t.Run(one.name, func(t *testing.T) {
			c := newCluster(t, "the agent of "+released.Second, lab.Config{Agent: file, FenceReboot: -1}, 1)
			for _, n := range c.Nodes() {
				if !slices.Contains(one.older, n.Name) {
					require.NoError(t, c.InstallAgentOn(n.Name, c.files[newest]))
					c.awaitVoteCounts(n.Name)
				}
			}
			c.sql("n1", "create table t (x int)")
			c.awaitSQL("n2", "select count(*) from t", "0")
			one.kind(c)
			c.losePrimaryWithN3Ahead()
			one.meanwhile(c)
			c.awaitSQL(one.promoted, "select pg_is_in_recovery()", "f")
			require.Equal(t, "1000", c.sql(one.promoted, "select count(*) from t"))
		})
	}
}

func (c *cluster) sql(node, statement string) string {
	c.t.Helper()
	out, err := c.SQL(c.ctx, node, statement)
	require.NoError(c.t, err)
	return out
}

func (c *cluster) run(node string, argv ...string) {
	c.t.Helper()
	_, err := c.Run(c.ctx, node, argv...)
	require.NoError(c.t, err)
}

func (c *cluster) awaitSQL(node, query, want string) {
	c.t.Helper()
	require.NoError(c.t, lab.Await(c.ctx, lab.HangLimit, 200*time.Millisecond, func(ctx context.Context) error {
		found, err := c.SQL(ctx, node, query)
		if err == nil && found != want {
			err = fmt.Errorf("on %s, %s: found %q, expected %q", node, query, found, want)
		}
		return err
	}))
}

// awaitVoteCounts waits until an upgraded node has stored how much WAL it holds. The older agent has left no record
// file, so until then the node looks like one that has lost its disks.
func (c *cluster) awaitVoteCounts(node string) {
	c.t.Helper()
	require.NoError(c.t, lab.Await(c.ctx, lab.HangLimit, 200*time.Millisecond, func(ctx context.Context) error {
		text, err := c.Run(ctx, node, "cat", recordfile.Of(nil, lab.Resource).Path)
		if err != nil {
			return err
		}
		stored, err := recordfile.Decode([]byte(text))
		if err == nil && (stored.IsEmpty() || stored.FlushedLSN == election.FlushedLSNUnknown) {
			err = fmt.Errorf("%s does not know how much WAL it has held", node)
		}
		return err
	}))
}

func (c *cluster) banN3() {
	c.run("n1", "cibadmin", "--create", "--scope", "constraints", "--xml-text",
		`<rsc_location id="never" rsc="pgsqld-clone" role="Promoted" node="n3" score="-INFINITY"/>`)
	require.NoError(c.t, c.await(c.ctx, "n3 has a negative score", func(s *lab.Status) bool {
		return strings.HasPrefix(s.Nodes["n3"].Score, "-")
	}))
}

func (c *cluster) delayN3() {
	c.sql("n3", "alter system set recovery_min_apply_delay = '1h'")
	c.sql("n3", "select pg_reload_conf()")
	c.awaitSQL("n3", "show recovery_min_apply_delay", "1h")
}

// losePrimaryWithN3Ahead has n3 alone confirm 1000 rows.
func (c *cluster) losePrimaryWithN3Ahead() {
	require.NoError(c.t, c.BlockPort(c.ctx, "n1", "n2", 5432))
	c.sql("n1", "insert into t select generate_series(1, 1000)")
	require.Equal(c.t, "0", c.sql("n2", "select count(*) from t"))
	require.NoError(c.t, c.KillNode(c.ctx, "n1"))
}

// upgradeN2AndBootN1 waits until the older agent has given way to n3, which Pacemaker does not promote. That agent has
// left no record file, so the new one cannot tell n2 from a node that has lost its disks, and waits for n1.
func (c *cluster) upgradeN2AndBootN1() {
	require.NoError(c.t, c.await(c.ctx, "n2 gives way", func(s *lab.Status) bool {
		return s.Nodes["n3"].Score == "1000" || s.Nodes["n3"].Score == "1"
	}))
	c.upgradeN2()
	c.bootN1WhenAwaited()
}

func (c *cluster) bootN1WhenAwaited() {
	require.NoError(c.t, c.await(c.ctx, "n2 waits for n1", func(s *lab.Status) bool {
		return s.Nodes["n2"].SQL == "standby" &&
			strings.Contains(s.Nodes["n2"].Attributes[lab.Resource+"-status"], "n1")
	}))
	require.NoError(c.t, c.Boot(c.ctx, "n1"))
}

// upgradeN2WhenN3HasGivenUp waits until n3 has reached migration-threshold: the older agent nominates it again and
// again.
func (c *cluster) upgradeN2WhenN3HasGivenUp() {
	require.NoError(c.t, c.await(c.ctx, "n2 waits for the vote of n3, which is stopped", func(s *lab.Status) bool {
		return s.Nodes["n3"].Role == "" && s.DCState == "S_IDLE" &&
			s.Nodes["n2"].Attributes[lab.Resource+"-status"] != ""
	}))
	c.upgradeN2()
	c.run("n2", "crm_resource", "--cleanup", "-r", lab.Resource, "--node", "n3")
}

func (c *cluster) upgradeN2() {
	c.awaitSQL("n2", "select pg_is_in_recovery(), count(*) from t", "t|0")
	require.NoError(c.t, c.InstallAgentOn("n2", c.files[newest]))
}

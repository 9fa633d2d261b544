//go:build lab

package mixed

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pgsqlms/test/lab"
	"pgsqlms/test/released"
	"pgsqlms/test/scenario"
)

// A cluster in the middle of an upgrade from the last release: one standby has the newest agent. It changes roles with
// the older ones, and survives the loss of the primary's node.
func TestUpgradeHalfWay(t *testing.T) {
	versions, err := released.Versions(t.Context())
	if errors.Is(err, released.ErrNoHistory) {
		t.Skip(err)
	}
	require.NoError(t, err)
	c := newOlder(t, versions[len(versions)-1], 1)
	c.exchange(c.with(c.other), newest)
	c.survives()
	c.allTell()
	c.valuesStay(versions)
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

// newOlder is a cluster of a release.
func newOlder(t *testing.T, version string, states int) *cluster {
	t.Helper()
	file := filepath.Join(t.TempDir(), "pgsqlms")
	require.NoError(t, released.Build(t.Context(), version, file))
	return newCluster(t, "the agent of "+version, lab.Config{Agent: file}, states)
}

// waits has an election wait for a vote: a standby is stopped, then the primary's node is lost. What that acknowledged
// may be on the stopped one alone, so the first promotion of the node that is left is refused. The lost node stays off
// until there is a primary, so that its vote decides nothing.
func (c *cluster) waits() {
	c.t.Helper()
	primary, err := c.Primary(c.ctx)
	require.NoError(c.t, err)
	left := c.with(c.unlike(c.has[primary]))
	stopped := ""
	for _, n := range c.Nodes() {
		if n.Name != primary && n.Name != left {
			stopped = n.Name
		}
	}
	c.play(scenario.Scenario{
		Name: "loss of the primary's node with too few votes left",
		Inject: func(ctx context.Context, _ *scenario.Play) error {
			if _, err := c.Run(ctx, left, "crm_attribute", "--node", stopped, "--name", "standby", "--update",
				"on"); err != nil {
				return err
			}
			err := c.await(ctx, stopped+" is stopped", func(s *lab.Status) bool {
				return s.Nodes[stopped].Role == "" && s.DCState == "S_IDLE"
			})
			if err != nil {
				return err
			}
			return errors.Join(c.SetFencing(ctx, lab.FencingMode{Reboot: -1}), c.KillNode(ctx, primary))
		},
		Turned: func(ctx context.Context, p *scenario.Play) error {
			refused := regexp.MustCompile("promote_0 on " + left + ": .*waits for")
			if err := c.await(ctx, left+" waits", func(s *lab.Status) bool {
				return slices.ContainsFunc(s.Failures, refused.MatchString)
			}); err != nil {
				return err
			}
			if _, err := c.Run(ctx, left, "crm_attribute", "--node", stopped, "--name", "standby",
				"--delete"); err != nil {
				return err
			}
			_, err := p.Writer.AwaitAck(ctx, time.Now())
			return err
		},
		Mend: func(ctx context.Context, _ *scenario.Play) error {
			return errors.Join(c.SetFencing(ctx, lab.FencingMode{Reboot: c.Config().FenceReboot}), c.Boot(ctx, primary))
		},
	})
	c.forgetFailures()
}

func (c *cluster) await(ctx context.Context, what string, so func(*lab.Status) bool) error {
	return lab.Await(ctx, lab.HangLimit, 200*time.Millisecond, func(context.Context) error {
		s, err := c.Status(ctx)
		if err == nil && !so(s) {
			err = fmt.Errorf("%s: not yet", what)
		}
		return err
	})
}

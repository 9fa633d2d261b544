//go:build lab

package e2e

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// shownConfig is of `pgsqlms config set --output json` what the tests look at.
type shownConfig struct {
	Outcome string
	Nodes   []struct{ Node, State, Reason string }
	Pending []string `json:"pending_restart"`
}

// configures runs config set or config unset on a node, and returns its result and each node's state.
func (c *cluster) configures(on string, code int, args ...string) (s shownConfig, states map[string]string) {
	c.t.Helper()
	result := c.try(on, append(append([]string{c.Agent(), "config"}, args...), "--yes", "--output", "json")...)
	require.Equal(c.t, code, result.Code, "%s%s", result.Stdout, result.Stderr)
	require.NoError(c.t, json.Unmarshal([]byte(result.Stdout), &s))
	states = map[string]string{}
	for _, n := range s.Nodes {
		states[n.Node] = n.State
	}
	return s, states
}

// says returns the output of a command, with single blanks between its words.
func (c *cluster) says(on string, args ...string) string {
	c.t.Helper()
	return strings.Join(strings.Fields(c.try(on, append([]string{c.Agent()}, args...)...).Stdout), " ")
}

// A setting that was changed on the primary alone is named before the role moves, and config set repairs that.
func TestASettingOfThePrimaryAloneIsNamed(t *testing.T) {
	c := begin(t)
	primary, standby := c.before.primary, c.before.standbys[0]
	require.NotContains(t, c.says(standby, "check"), "warning configuration")
	c.sql(primary, "alter system set shared_buffers = '48MB'")
	c.sql(primary, "alter system set work_mem = '9MB'")
	c.sql(primary, "select pg_reload_conf()")
	c.await("the reload", func() error { return c.shows(primary, "work_mem", "9MB") })

	assert.Contains(t, c.says(standby, "check"), "warning configuration shared_buffers: ")
	for _, command := range [][]string{{"restart", "--pending"}, {"switchover", standby}} {
		said := c.says(standby, append(command, "--dry-run")...)
		assert.Contains(t, said,
			"warning configuration "+standby+": as the primary it would have another shared_buffers")
		assert.Contains(t, said, primary+" has 48MB after a restart")
	}

	was := c.sql(standby, "show shared_buffers")
	s, _ := c.configures(standby, 0, "set", "shared_buffers="+was, "work_mem=8MB")
	assert.Empty(t, s.Pending)
	c.has("work_mem", "8MB")
	assert.NotContains(t, c.says(standby, "check"), "warning configuration")

	c.sql(primary, "alter system set work_mem = '9MB'")
	c.await("a monitor undoes a change on one node", func() error {
		if found := c.sql(primary, "select count(*) from pg_file_settings where setting = '9MB'"); found != "0" {
			return fmt.Errorf("found %s such lines", found)
		}
		return nil
	})
	c.configures(primary, 0, "unset", "shared_buffers", "work_mem")
	c.has("work_mem", "4MB")
	c.end(outcome{})
}

func (c *cluster) shows(node, name, want string) error {
	if found := c.sql(node, "show "+name); found != want {
		return fmt.Errorf("%s is %s on %s, expected %s", name, found, node, want)
	}
	return nil
}

// A node that is down gets the settings before PostgreSQL starts there, apart from a library that it lacks. It also
// starts after max_connections was lowered without it.
func TestConfigReachesANodeThatWasDown(t *testing.T) {
	c := begin(t)
	on, away := c.before.standbys[0], c.before.standbys[1]
	was := c.sql(on, "show max_connections")
	without := func(change func()) {
		require.NoError(t, c.standbyMode(away)(c.ctx, nil))
		require.NoError(t, c.stoppedOn(away)(c.ctx, nil))
		c.settled()
		change()
		_, err := c.restarts(c.ctx, on, 0, "--pending")
		require.NoError(t, err)
		require.NoError(t, c.activeMode(away)(c.ctx, nil))
		c.await(away+" streams", func() error {
			if said := c.says(on, "status"); !strings.Contains(said, away+" Quorum Standby streaming") {
				return fmt.Errorf("status says: %s", said)
			}
			return nil
		})
		c.settled()
	}
	library := strings.TrimSpace(c.run(away, "sh", "-c", "ls /usr/lib/postgresql/*/lib/auto_explain.so"))
	c.run(away, "mv", library, library+".away")

	without(func() {
		s, states := c.configures(on, 0, "set", "max_connections=150", "shared_preload_libraries=auto_explain")
		assert.Equal(t, map[string]string{c.before.primary: "applied", on: "applied", away: "down"}, states)
		assert.Equal(t, []string{"max_connections", "shared_preload_libraries"}, s.Pending)
	})
	c.has("max_connections", "150")
	assert.Contains(t, c.says(on, "status"), away+": the cluster's setting shared_preload_libraries is not applied")
	_, states := c.configures(on, 1, "set", "shared_preload_libraries=auto_explain")
	assert.Equal(t, "refused", states[away])

	c.run(away, "mv", library+".away", library)
	c.await("a monitor applies the library", func() error {
		if said := c.says(on, "status"); strings.Contains(said, "is not applied") {
			return fmt.Errorf("status says: %s", said)
		}
		return nil
	})

	without(func() { c.configures(on, 0, "unset", "max_connections", "shared_preload_libraries") })
	require.NoError(t, c.shows(away, "max_connections", "150"))
	_, err := c.restarts(c.ctx, on, 0, "--pending")
	require.NoError(t, err)
	c.has("max_connections", was)
	c.end(outcome{primary: on, promotions: 1, restarted: []string{"n1", "n2", "n3"}})
}

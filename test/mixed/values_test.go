//go:build lab

package mixed

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/test/lab"
	"pgsqlms/test/released"
)

// asking are the commands with JSON that change nothing.
var asking = []string{
	"status", "check", "history", "explain --last 1", "switchover --dry-run", "rejoin --dry-run",
	"rejoin --clone --dry-run", "restart --dry-run",
}

// misread is what the first release takes from Pacemaker's log wrongly: that the cluster's first promotion was a
// switchover.
const misread = ".promotions[0]."

// valuesStay runs each command of each release beside the newest on one node, and wants the same values and exit codes.
func (c *cluster) valuesStay(versions []string) {
	c.t.Helper()
	node := c.with(newest)
	programs := map[string]string{}
	for _, version := range versions {
		file := filepath.Join(c.t.TempDir(), "pgsqlms")
		require.NoError(c.t, released.Build(c.ctx, version, file))
		program, err := os.ReadFile(file)
		require.NoError(c.t, err)
		programs[version] = "/root/" + version + "/pgsqlms"
		require.NoError(c.t, c.WriteFile(node, programs[version], program, 0o755, "root"))
	}
	for _, version := range versions {
		for _, command := range asking {
			if version == released.First && strings.HasPrefix(command, "restart") {
				continue
			}
			// The cluster may change between the two calls.
			assert.NoError(c.t, lab.Await(c.ctx, time.Minute, time.Second, func(context.Context) error {
				return compare(c.answer(node, programs[version], command), c.answer(node, c.Agent(), command), version)
			}), "%s of %s", command, version)
		}
	}
	made := c.switchesOver(node, c.Agent())
	for _, version := range versions {
		assert.NoError(c.t, compare(c.switchesOver(node, programs[version]), made, version),
			"switchover of %s", version)
	}
}

func (c *cluster) answer(node, program, command string) lab.Result {
	c.t.Helper()
	result, err := c.Exec(c.ctx, node, lab.ExecOptions{},
		slices.Concat([]string{program}, strings.Fields(command), []string{"--output", "json"})...)
	require.NoError(c.t, err)
	return result
}

// switchesOver is what a program says of a switchover to a standby. The role is moved back afterwards.
func (c *cluster) switchesOver(node, program string) lab.Result {
	c.t.Helper()
	primary, err := c.Primary(c.ctx)
	require.NoError(c.t, err)
	target := c.Nodes()[slices.IndexFunc(c.Nodes(), func(n lab.Node) bool { return n.Name != primary })].Name
	var results []lab.Result
	for _, to := range []string{target, primary} {
		require.NoError(c.t, c.WaitWhole(c.ctx))
		result := c.answer(node, program, "switchover --yes "+to)
		require.Zero(c.t, result.Code, "%s%s", result.Stdout, result.Stderr)
		results = append(results, result)
	}
	return results[0]
}

func compare(older, newer lab.Result, version string) error {
	lost, err := released.Lost(withoutAgentVersions([]byte(older.Stdout)), []byte(newer.Stdout))
	if err != nil {
		return fmt.Errorf("%w: %s%s", err, older.Stderr, newer.Stderr)
	}
	lost = slices.DeleteFunc(lost, func(what string) bool {
		return version == released.First && strings.HasPrefix(what, misread)
	})
	if older.Code != newer.Code {
		lost = append(lost, fmt.Sprintf("the exit code was %d, and is %d", older.Code, newer.Code))
	}
	if len(lost) > 0 {
		return fmt.Errorf("%s\n%s\n%s", strings.Join(lost, "\n"), older.Stdout, newer.Stdout)
	}
	return nil
}

// withoutAgentVersions leaves out the findings in which check compares each node's agent with itself. Two programs of
// different versions rightly differ in these.
func withoutAgentVersions(text []byte) []byte {
	var fields map[string]json.RawMessage
	var findings []json.RawMessage
	if json.Unmarshal(text, &fields) != nil || json.Unmarshal(fields["findings"], &findings) != nil {
		return text
	}
	findings = slices.DeleteFunc(findings, func(one json.RawMessage) bool {
		var f struct{ Check, Found string }
		return json.Unmarshal(one, &f) == nil && f.Check == "versions" && strings.HasPrefix(f.Found, "pgsqlms ")
	})
	fields["findings"], _ = json.Marshal(findings) // all of it was JSON
	text, _ = json.Marshal(fields)
	return text
}

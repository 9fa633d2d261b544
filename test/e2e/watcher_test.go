//go:build lab

package e2e

import (
	"fmt"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// watchers are the processes on a node that wait for the end of its postmaster.
func (c *cluster) watchers(node string) []string {
	return strings.Fields(c.try(node, "pgrep", "--full", "^[^ ]*/pgsqlms watch-postmaster$").Stdout)
}

// awaitWatchers waits until a node has so many.
func (c *cluster) awaitWatchers(node string, want int) (pids []string) {
	c.t.Helper()
	c.await("watchers on "+node, 5*unpromotedInterval, func() error {
		if pids = c.watchers(node); len(pids) != want {
			return fmt.Errorf("found %v, expected %d", pids, want)
		}
		return nil
	})
	return pids
}

// Each instance has one watcher, which costs next to nothing and is in nobody's way. One that is killed is replaced, and
// nothing else comes of that.
func TestOneSmallWatcher(t *testing.T) {
	c := begin(t)
	for _, node := range c.before.standbys {
		c.awaitWatchers(node, 1)
	}
	node := c.before.primary
	killed := c.awaitWatchers(node, 1)[0]
	c.run(node, "kill", "-9", killed)
	c.monitorsRun(node, 2)
	pid := c.awaitWatchers(node, 1)[0]
	require.NotEqual(t, killed, pid)

	of := func(script string) string {
		return strings.TrimSpace(c.run(node, "sh", "-ec", "cd /proc/"+pid+"; "+script))
	}
	number := func(script string) int {
		n, err := strconv.Atoi(of(script))
		require.NoError(t, err)
		return n
	}
	const ticks = "awk '{ print $14 + $15 }' stat"
	before := number(ticks)
	c.monitorsRun(node, 3)
	assert.Equal(t, []string{pid}, c.watchers(node), "the monitors leave it alone")
	assert.LessOrEqual(t, number(ticks)-before, 1, "CPU, in 10 ms")
	assert.Less(t, number("awk '/^RssAnon/ { print $2 }' status"), 3<<10, "memory of its own, in kB")
	assert.Equal(t, pid, of("awk '{ print $6 }' stat"), "its session, which no action's end reaches")
	assert.Equal(t, "/", of("readlink cwd"))
	for _, file := range strings.Fields(of("readlink fd/*")) {
		assert.Regexp(t, `^(/dev/null|anon_inode:.*|pidfd:.*|/sys/fs/cgroup/.*|/run/resource-agents/.*\.watch)$`, file)
	}
	c.end(outcome{})
}

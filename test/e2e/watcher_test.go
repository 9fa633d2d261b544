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

// watcher waits until a node has just one.
func (c *cluster) watcher(node string) string {
	c.t.Helper()
	var pids []string
	c.await("watchers on "+node, func() error {
		if pids = c.watchers(node); len(pids) != 1 {
			return fmt.Errorf("found %v, expected one", pids)
		}
		return nil
	})
	return pids[0]
}

// Each instance has one watcher, which costs next to nothing and is in nobody's way. One that is killed is replaced,
// and nothing else comes of that.
func TestOneSmallWatcher(t *testing.T) {
	c := begin(t)
	for _, node := range c.before.standbys {
		c.watcher(node)
	}
	node := c.before.primary
	killed := c.watcher(node)
	c.run(node, "kill", "-9", killed)
	c.monitorsRun(node, 2)
	pid := c.watcher(node)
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
	c.await("a watcher that uses no CPU through three monitors", func() error {
		before := number(ticks)
		c.monitorsRun(node, 3)
		if used := number(ticks) - before; used > 0 { // it may still have been starting
			return fmt.Errorf("it has used %d ms", 10*used)
		}
		return nil
	})
	assert.Equal(t, []string{pid}, c.watchers(node), "the monitors leave it alone")
	assert.Less(t, number("awk '/^RssAnon/ { print $2 }' status"), 3<<10, "memory of its own, in kB")
	assert.Equal(t, pid, of("awk '{ print $6 }' stat"), "its session, which no action's end reaches")
	assert.Equal(t, "/", of("readlink cwd"))
	for file := range strings.FieldsSeq(of("readlink fd/*")) {
		assert.Regexp(t, `^(/dev/null|anon_inode:.*|pidfd:.*|/sys/fs/cgroup/.*|/run/resource-agents/.*\.watch)$`, file)
	}

	c.run(node, "touch", c.Agent())
	c.await("a new watcher after an upgrade", func() error {
		if pids := c.watchers(node); len(pids) != 1 || pids[0] == pid {
			return fmt.Errorf("found %v, expected one other than %s", pids, pid)
		}
		return nil
	})
	c.end(outcome{})
}

//go:build lab

package inplace

import (
	"fmt"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/crm"
	"pgsqlms/test/lab"
)

// lostRow is what only the node has after the failover.
const lostRow = "no other node has this row"

// The power fails during pg_rewind, and again during the pg_basebackup that takes over. The third run finishes the
// repair.
func TestPowerLossDuringARepairInPlace(t *testing.T) {
	l := up(t).Lab
	_ = t.Run("by hand", func(t *testing.T) { cluster{l, t}.repairByHand() }) &&
		t.Run("automatic", func(t *testing.T) { cluster{l, t}.repairAutomatically() }) &&
		t.Run("without a second standby", func(t *testing.T) { cluster{l, t}.repairWithASafetyCopy() })
}

func (c cluster) repairByHand() {
	c.diverge()
	c.boot()
	c.awaitRefusal("diverged")

	ended := c.startRejoin("--in-place --allow-data-loss")
	c.awaitHalfway("pg_rewind")
	saved, starts := c.savedWAL("$data.pgsqlms-rejoin"), c.starts()
	c.cutPower()
	<-ended
	c.bootAndBeRefused()

	ended = c.startRejoin("")
	c.awaitHalfway("pg_basebackup")
	c.cutPower()
	<-ended
	c.bootAndBeRefused()
	assert.Equal(c.t, starts, c.starts(), "PostgreSQL was started on half-changed data")

	c.t.Log(c.run(node, "pgsqlms rejoin --yes --checkpoint"))
	c.run(node, "rm -r "+c.assertRepaired(saved))
}

func (c cluster) repairAutomatically() {
	c.run(other, "crm_resource -r "+lab.Resource+" -p repair_in_place -v true; crm_resource -r "+lab.Resource+
		" -p repair -v rewind")
	c.diverge()
	c.boot()
	c.awaitHalfway("pg_rewind")
	saved, starts := c.savedWAL("$data.pgsqlms-rejoin"), c.starts()
	c.cutPower()
	c.boot()
	c.awaitHalfway("pg_basebackup")
	assert.Equal(c.t, starts, c.starts(), "PostgreSQL was started on half-changed data")
	c.cutPower()
	c.boot()

	history := c.awaitScript("the repair has ended",
		`pgsqlms history --output json > history; grep -q '"streams": true' history; cat history`)
	assert.Contains(c.t, history, c.assertRepaired(saved))
}

// repairWithASafetyCopy has the power fail during pg_rewind while only the primary holds the node's commits. The data
// are put back, and rewound again.
func (c cluster) repairWithASafetyCopy() {
	// three are used up
	c.run(node, "rm -r $data.before-rejoin-*; crm_resource -r "+lab.Resource+" -p repair_attempts -v 5")
	c.diverge()
	standby := "n1"
	if c.primary() == standby {
		standby = other
	}
	c.run(other, "crm_standby -N "+standby+" -v on; crm_resource --wait")
	c.boot()
	c.awaitHalfway("pg_rewind")
	c.run(node, "cd $data.before-rejoin-*; test -s global/pg_control; grep -rq '"+lostRow+"' pg_tblspc/*/")
	c.killAndAwaitFencing()
	c.boot()
	c.awaitScript("the repair has ended", `pgsqlms history --output json | grep -c '"streams": true' | grep -x 2`)
	assert.Contains(c.t, c.ReadLog(node, "/var/log/pacemaker/pacemaker.log"), "has put the data back")
	c.run(node, "test ! -e $data.before-rejoin-*/base")
	c.run(other, "crm_standby -N "+standby+" -v off")
	c.assertRepaired(c.savedWAL("$data.before-rejoin-*"))
}

// diverge makes the node the primary, and takes its power after a commit that no standby has received. Its next
// pg_rewind and its next pg_basebackup will stop halfway.
func (c cluster) diverge() {
	c.t.Helper()
	c.awaitScript("a switchover is possible", "pgsqlms switchover "+node+" --dry-run")
	c.run(node, "pgsqlms switchover "+node+" --yes")
	require.NoError(c.t, c.WaitWhole(c.t.Context()))
	c.stopHalfway("pg_rewind", 1<<20)      // within a WAL segment
	c.stopHalfway("pg_basebackup", 17<<20) // beyond a WAL segment, and within a table
	for _, n := range c.Nodes() {
		if n.Name != node {
			require.NoError(c.t, c.BlockPort(c.t.Context(), node, n.Name, 5432))
		}
	}
	c.sql(node,
		fmt.Sprintf(
			"set synchronous_commit = local; insert into big values ('%[1]s'); insert into apart values ('%[1]s')",
			lostRow))
	c.cutPower()
}

// halfway stands for a program. Once, the kernel kills the real one at its first write beyond an offset in a file, and
// the script then hangs until the power fails.
const halfway = `#!/bin/sh
case "$*" in *--progress*) rm %[1]s 2>/dev/null && once=true;; esac
[ "$once" ] || exec "$0.real" "$@"
prlimit --core=0 --fsize=%[2]d "$0.real" "$@"
kill -l $? > /tmp/signal; mv /tmp/signal "/tmp/halfway-${0##*/}"
exec sleep 1000
`

func (c cluster) stopHalfway(program string, offset int) {
	c.t.Helper()
	path, once := c.PGBin()+"/"+program, home+"/once-"+program
	c.run(node, "[ -e "+path+".real ] || mv "+path+" "+path+".real; touch "+once)
	require.NoError(c.t, c.WriteFile(node, path, fmt.Appendf(nil, halfway, once, offset), 0o755, "root"))
}

func (c cluster) awaitHalfway(program string) {
	c.t.Helper()
	require.Equal(c.t, "XFSZ", c.awaitScript(program+" is halfway", "cat /tmp/halfway-"+program))
}

// startRejoin runs the command in the background. The channel is closed when it has ended.
func (c cluster) startRejoin(flags string) <-chan struct{} {
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		_, err := c.shell(c.t.Context(), node, "pgsqlms rejoin --yes --checkpoint "+flags)
		c.t.Log(err)
	}()
	c.t.Cleanup(func() { <-ended })
	return ended
}

// bootAndBeRefused removes the rejoin's constraint, so that only the agent keeps the data from being started.
func (c cluster) bootAndBeRefused() {
	c.t.Helper()
	c.run(other, `cibadmin --delete --xpath "//rsc_location[@id='`+crm.RejoinID(lab.CloneResource, node)+`']"`)
	c.boot()
	c.awaitRefusal("is running or was interrupted")
}

// starts counts the starts of PostgreSQL on the node.
func (c cluster) starts() int {
	return strings.Count(c.ReadLog(node, "/var/log/postgresql/postgresql.log"), "starting PostgreSQL")
}

// savedWAL returns the checksums of the WAL in a directory, which must have the lost row.
func (c cluster) savedWAL(dir string) string {
	c.t.Helper()
	return c.run(node, "cd "+dir+"/pg_wal; grep -q '"+lostRow+"' *; sha256sum *")
}

// assertRepaired expects a standby with the primary's rows, the node's layout and files, and the WAL that was saved at
// first. It returns the directory with that WAL.
func (c cluster) assertRepaired(saved string) (kept string) {
	c.t.Helper()
	require.NoError(c.t, c.WaitWhole(c.t.Context()))
	for _, table := range []string{"big", "apart"} {
		assert.Equal(c.t, strconv.Itoa(rows), c.sql(node, "select count(*) from "+table), table)
	}
	c.run(node, "mountpoint $data")
	assert.Equal(c.t, walDir+"\n"+space, c.run(node, "readlink $data/pg_wal $data/pg_tblspc/*"))
	assert.Equal(c.t, node+"\nonly-"+node, c.run(node, "cd $data; cat own; ls only-*"), "the node's own files")
	assert.Empty(c.t, c.run(node, "find "+home+" -name 'pgsqlms-clone' -o -name '*.pgsqlms-rejoin'"), "leftovers")
	assert.NotContains(c.t, c.run(node, "cibadmin --query --scope constraints"), crm.RejoinID(lab.CloneResource, node))
	kept = c.run(node, "echo $data.before-rejoin-*")
	assert.Equal(c.t, saved, c.savedWAL(kept))
	return kept
}

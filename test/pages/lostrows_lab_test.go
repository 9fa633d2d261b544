//go:build lab

package pages

import (
	"context"
	"fmt"
	"strings"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/test/lab"
)

// The rows of the quick start's table, by where they are after the failover.
const (
	inBackup = iota + 1
	inArchive
	beforeFork
	lostInWholeSegment
	lostInLastSegment
	afterFailover
	afterPromotionByHand
)

const linkArchive = "install -d -o postgres /srv/shared/archive; ln -sfn shared/archive /srv/archive"

// archiveFromStart gives n1 a WAL archive before init, which saves a restart. Archiving fails while /run/hold exists.
func (r *reader) archiveFromStart() {
	require.NoError(r.t, r.onAll(linkArchive))
	r.as("n1", `cat >/etc/postgresql/15/main/conf.d/archive.conf <<'END'
archive_mode = on
archive_command = 'test ! -e /run/hold && cp %p /srv/archive/%f.$$ && mv /srv/archive/%f.$$ /srv/archive/%f'
END`)
}

// loseOrders backs n1 up, and takes its power after commits that reach neither a standby nor the archive.
func (r *reader) loseOrders() {
	r.order("n1", inBackup, "on")
	r.as("n1", `install -d -o postgres /var/backups/pg; su - postgres -c 'pg_basebackup -D `+
		`/var/backups/pg/2026-11-20 -c fast'`)
	r.order("n1", inArchive, "on")
	r.awaitArchived("n1", r.endSegment("n1"))
	r.as("n1", "touch /run/hold")
	r.order("n1", beforeFork, "on")
	r.blockStandbys()
	r.order("n1", lostInWholeSegment, "local")
	r.endSegment("n1")
	r.order("n1", lostInLastSegment, "local")
	require.NoError(r.t, r.PullCord(r.ctx, "n1"))
}

// lostRowsComeBack wants exactly the rows of loseOrders from the repaired n1, although the archive has the new
// timeline. Neither the archive nor the cluster may change.
func (c *clients) lostRowsComeBack() {
	r := c.r
	const state = `su - postgres -c "psql shop -Atc 'select pg_postmaster_start_time(), array_agg(n order by n) from ` +
		`orders'"; ls /srv/archive/*.history`
	r.asked("n1", 0, fmt.Sprintf("{%d,%d,%d,%d}", inBackup, inArchive, beforeFork, afterFailover), state)
	before := r.said
	said := c.saveRows("cp -a 15/main/.")
	assert.Contains(r.t, said, "redo done at")
	assert.Equal(r.t, fmt.Sprintf("%d\n%d\n", lostInWholeSegment, lostInLastSegment),
		r.output("n1", "cat /root/orders.*/lost"))
	assert.Len(r.t, strings.Fields(r.output("n1", "cat /root/orders.*/old")), 5)
	assert.Equal(r.t, before, r.output("n1", state))
}

// saveRows types that task without the one of its two first blocks that contains a text, and returns the output.
func (c *clients) saveRows(without string) (said string) {
	c.r.as("n1", "rm -rf /root/orders.*")
	gap := c.losesNoMore(saveRows.heading, func() {
		said = c.r.perform(saveRows, c.r.stepsOf(saveRows, without)...)
	})
	assert.Less(c.r.t, gap, briefGap)
	return said
}

func (r *reader) order(node string, row int, synchronousCommit string) {
	r.t.Helper()
	r.as(node,
		fmt.Sprintf(`su - postgres -c "psql shop -c 'set synchronous_commit = %s; insert into orders values (%d)'"`,
			synchronousCommit, row))
}

// endSegment ends the WAL segment, and returns its name.
func (r *reader) endSegment(primary string) string {
	r.t.Helper()
	segment, err := r.SQL(r.ctx, primary, "select pg_walfile_name(pg_switch_wal())")
	require.NoError(r.t, err)
	return segment
}

func (r *reader) awaitArchived(node, segment string) {
	r.t.Helper()
	r.awaitSuccess(node, "test -f /srv/archive/"+segment)
}

// awaitSuccess waits for a state that a script tests.
func (r *reader) awaitSuccess(node, script string) {
	r.t.Helper()
	require.NoError(r.t, lab.Await(r.ctx, stateBound, lookEvery, func(ctx context.Context) error {
		_, err := r.Run(ctx, node, "sh", "-ec", script)
		return err
	}))
}

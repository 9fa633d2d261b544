//go:build lab

package pages

import (
	"errors"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/test/lab"
)

var ontoNewMachines = task{"restore.md", "Restore onto new machines"}

// The quick start's cluster loses all its nodes, and is restored onto new machines: from pgBackRest and Barman, with
// its saved configuration.
func TestNewMachinesOnHosts(t *testing.T) {
	r := newHosts(t, "w", lab.HostsEquipped)
	c := r.quickStart()
	r.rename("backup.example.com", lab.Client)
	r.part("pgbackrest-setup", func() { r.shareRootsKey(); c.setUpBackups(withPgBackRest) })
	r.part("pgbackrest-machines", func() { c.newMachinesFromTool(withPgBackRest) })
	r.part("barman-setup", func() {
		c.stopArchiving()
		r.giveRole("n1")
		r.perform(task{"backups.md", "Prepare for Barman"})
		c.setUpBackups(withBarmanRsync)
	})
	r.part("barman-machines", func() { c.newMachinesFromTool(withBarmanRsync) })
}

// newMachinesFromTool restores a backup of an earlier timeline, with the saved files of another node.
func (c *clients) newMachinesFromTool(m backupMethod) {
	r, setup := c.r, m.task()
	r.giveRole(c.nextTarget())
	r.as("n2", "tar -C / -cf /srv/shared/etc.tar etc/postgresql")
	steps := r.ontoNewMachinesWith(setup, m.otherTool)
	c.restoresAfterLoss(func() {
		archive := r.stepsOf(droppedTable, m.otherTool)[0]
		if archive.words[0] != lab.Client {
			archive.words = []string{c.write()}
		}
		require.NoError(r.t, r.do(archive))
		r.awaitEarlierTimelinesArchived(c.write())
	}, func() {
		if m == withPgBackRest {
			r.perform(setup, r.stepsOf(setup)[0])
		}
		r.perform(ontoNewMachines, steps[0])
		r.as("n1", "tar -C / -xf /srv/shared/etc.tar")
		r.perform(ontoNewMachines, steps[1:]...)
	})
	r.backUp(m, "") // it waits for its WAL in the archive
}

// awaitEarlierTimelinesArchived waits until the primary publishes an end of the archive on its own timeline. A
// switchover does not wait for the archive, so the old primary's last segment can arrive after later ones.
func (r *reader) awaitEarlierTimelinesArchived(primary string) {
	timeline := r.sqlOn(primary, "select left(pg_walfile_name(pg_current_wal_lsn()), 8)")
	r.asked(primary, 0, `value="`+timeline, "attrd_updater --query --name archived-"+lab.Resource)
}

// ontoNewMachinesWith returns the steps without the blocks of the other tool, and with a setup's archive settings.
func (r *reader) ontoNewMachinesWith(setup task, otherTool string) (steps []step) {
	kept := true
	for _, s := range r.stepsOf(ontoNewMachines) {
		if strings.Contains(s.script, "config set") && setup.heading != withPgBackRest.heading {
			s.script = r.stepWith(setup, "config set").script
		}
		if s.kind == "on" { // what a block shows goes with it
			kept = !strings.Contains(s.script, otherTool)
		}
		if kept {
			steps = append(steps, s)
		}
	}
	return steps
}

// restoresAfterLoss replaces all machines, and wants restore to bring back exactly what archive has archived. It leaves
// another node as the primary, which must have the archive's settings too.
func (c *clients) restoresAfterLoss(archive, restore func()) {
	r, primary := c.r, c.write()
	archived := c.History()
	earlier := c.lostRows(archived)
	archive()
	r.sqlOn(primary, "create table only_on_lost_disks ()")
	c.during(ontoNewMachines.heading, func() { r.replaceAllMachines(); restore() })
	assert.Equal(r.t, earlier, c.lostRows(archived))
	assert.Empty(r.t, r.sqlOn("n1", "select to_regclass('only_on_lost_disks')"))
	c.losesNoMore("a switchover", func() { r.giveRole("n2") })
	r.asked("n2", 0, "", "pgsqlms check")
}

// replaceAllMachines gives all nodes new disks, and creates a Pacemaker cluster there.
func (r *reader) replaceAllMachines() {
	nodes := []string{"n1", "n2", "n3"}
	for _, node := range nodes {
		require.NoError(r.t, r.PullCord(r.ctx, node))
	}
	errs := make([]error, len(nodes))
	var all sync.WaitGroup
	for i, node := range nodes {
		all.Go(func() { errs[i] = r.Reinstall(r.ctx, node) })
	}
	all.Wait()
	require.NoError(r.t, errors.Join(errs...))
	require.NoError(r.t, r.onAll("test ! -e ~postgres/.pgpass; mkdir -p -m 0700 /root/.ssh"))
	for _, name := range []string{"id_ed25519", "authorized_keys", "known_hosts"} {
		require.NoError(r.t, r.copy(lab.Client, "/root/.ssh/"+name, nodes))
	}
	r.shareRootsKey()
	r.installAgent()
	r.perform(clusterWithPcs)
}

// stepWith returns the first block of a task that has a text.
func (r *reader) stepWith(k task, text string) step {
	steps := r.stepsOf(k)
	at := slices.IndexFunc(steps, func(s step) bool { return strings.Contains(s.script, text) })
	require.GreaterOrEqual(r.t, at, 0, "%v has no block with %q", k, text)
	return steps[at]
}

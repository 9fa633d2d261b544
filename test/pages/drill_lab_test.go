//go:build lab

package pages

import (
	"fmt"
	"regexp"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/test/lab"
)

var quickStartDrill = task{"quickstart.md", "Run a drill"}

// pgsqlms drill on the quick start's hosts. Each part begins and ends with n1 as the primary.
func TestDrillOnHosts(t *testing.T) {
	r := newHosts(t, "d", lab.HostsInstalled)
	c := r.quickStart()
	r.part("watchdog", func() {
		said := r.perform(quickStartDrill)
		r.t.Log(said)
		assert.Contains(r.t, said, "other client")
		assert.Contains(r.t, r.output("n1", "cat /root/drill.md; rm /root/drill.md"), "| reset of n")
		r.assertDrillHasReset()
		r.assertHistoryInventsNoCause()
		c.assertAllKept()
	})
	r.part("watchdog fails", func() { r.drillWithDeadWatchdogs(); c.assertAllKept() })
	r.part("interrupted", func() { r.interruptDrills(); c.assertAllKept() })
	r.part("IPMI, from a standby", func() {
		require.NoError(r.t, r.AddIPMI())
		r.drill("n3", "--steps reset", 0, "the drill has passed")
		assert.Equal(r.t, lab.BMC("n1"), r.lastReset("n1").By)
		c.assertAllKept()
	})
	r.part("IPMI is slow", func() { // the node is silent for about as long as Pacemaker waits for a watchdog
		defer r.beforeIPMI(`*"power o"*) /usr/local/sbin/fence-ipmitool.real "$@" && sleep 2.5; exit`)()
		r.drill("n1", "--steps reset", 0, "the drill has passed")
		assert.NotContains(r.t, r.said, "not known")
		c.assertAllKept()
	})
	r.part("IPMI fails, and the watchdog takes over", func() {
		defer r.beforeIPMI(`*"power off"*) exit 1`)()
		r.drill("n1", "--steps reset", 1, "FAILED at the reset of n", "the fence device has failed")
		assert.Regexp(r.t, `reset of n\d +FAILED +[\d.]+ s +0 +[\d.]+ s `, r.said)
		c.assertAllKept()
	})
	r.part("fencing fails", func() {
		r.as("n1", "for node in n1 n2 n3; do pcs stonith level remove 2 $node watchdog; done")
		defer r.beforeIPMI(`*"power off"*) exit 1`)()
		r.drill("n1", "--steps reset", 1, "FAILED at the reset of n", "has failed, so no failover")
		c.assertAllKept()
	})
	r.part("fencing reports success wrongly", func() {
		undo := r.beforeIPMI(`*"power off"*) touch /run/is-off; exit;; *"power on"*) rm /run/is-off; exit;;
			*"power status"*) [ ! -e /run/is-off ] || exec echo Chassis Power is off`)
		r.expect(step{words: []string{"n1"}, script: "pgsqlms drill --yes --steps reset", code: 1}, "still runs on n")
		undo()
		r.returnToFirst()
	})
	r.part("asynchronous", r.drillAsynchronously)
	c.Stop()
	r.part("without a virtual IP", func() {
		r.as("n1", "pcs stonith level clear; for node in n1 n2 n3; do pcs stonith delete fence-$node; done")
		r.emptyCluster()
		r.perform(task{"cloud.md", "Set up the cluster"})
		r.drill("n1", "", 0, "at n1, n2 and n3", "the drill has passed")
		r.assertDrillHasReset()
	})
}

// drill runs a drill on a cluster that is well, and expects it to leave nothing behind.
func (r *reader) drill(node, flags string, code int, texts ...string) {
	r.t.Helper()
	r.asked(node, 0, "all is well", "pgsqlms status | grep 'all is well'")
	r.expect(step{words: []string{node}, script: "pgsqlms drill --yes " + flags, code: code}, "the primary is n1")
	for _, text := range texts {
		assert.NoError(r.t, r.shows(text))
	}
	r.assertNoDrillIsLeft()
}

func (r *reader) assertNoDrillIsLeft() {
	r.t.Helper()
	primary, err := r.Primary(r.ctx)
	require.NoError(r.t, err)
	assert.Equal(r.t, "t", r.sqlOn(primary,
		"select to_regrole('pgsqlms_drill') is null and to_regnamespace('pgsqlms_drill') is null"))
	assert.NotRegexp(r.t, `pgsqlms_drill|id="cli-prefer|pgsqlms.command|watchdog-test`,
		r.output(primary, "cibadmin --query --scope configuration"))
	assert.NotContains(r.t, r.output(primary, "cat "+r.PGConf()+"/pg_hba.conf"), "drill")
}

// assertDrillHasReset wants the last reset to be that of another node than n1, by its watchdog.
func (r *reader) assertDrillHasReset() {
	all, err := r.Fencings()
	require.NoError(r.t, err)
	require.NotEmpty(r.t, all)
	assert.NotEqual(r.t, "n1", all[len(all)-1].Victim)
	assert.Equal(r.t, lab.ByWatchdog, all[len(all)-1].By)
	r.assertNoDrillIsLeft()
}

// drillWithDeadWatchdogs has the standbys' sbd feed a device that resets nothing.
func (r *reader) drillWithDeadWatchdogs() {
	use := func(from, to string) {
		for _, node := range []string{"n2", "n3"} {
			r.as(node, "sed -i 's,^SBD_WATCHDOG_DEV="+from+",SBD_WATCHDOG_DEV="+to+",' /etc/default/sbd; "+
				"grep "+to+" /etc/default/sbd; pcs cluster stop; pcs cluster start --wait")
			r.awaitWhole()
		}
	}
	use("/dev/watchdog", "/dev/null")
	r.expect(step{words: []string{"n1"}, script: "pgsqlms drill --yes --steps reset", code: 1}, "has not reset n")
	r.returnToFirst()
	r.assertNoDrillIsLeft()
	use("/dev/null", "/dev/watchdog")
}

// interruptDrills ends drills while another node is the primary, or about to be.
func (r *reader) interruptDrills() {
	for _, signal := range []string{"INT", "TERM"} {
		interrupt := `mkfifo /run/said; env --default-signal=INT pgsqlms drill --yes >/run/said 2>&1 &
			exec 3</run/said; rm /run/said; grep -m 1 'n1 is demoted' <&3; kill -` + signal + ` $!; cat <&3; wait $!`
		r.asked("n1", 0, "all is well", "pgsqlms status")
		r.expect(step{words: []string{"n1"}, script: interrupt, code: 3}, "waits for the end of the switchover to n")
		r.asked("n1", 0, "Standby", "pgsqlms status | grep ' n1 .*streaming'")
		r.assertNoDrillIsLeft()
		r.returnToFirst()
	}

	r.killAt("n1", "pgsqlms drill --yes", "kills PostgreSQL", 1)
	r.drill("n1", "--steps crash", 0, "removed the role and the schema")

	r.killAt("n1", "pgsqlms drill --yes --steps reset", "the cluster has lost", 1)
	r.returnToFirst() // the node does not reset again
	r.asked("n2", 0, "drill --cleanup", "pgsqlms check")
	r.asked("n2", 1, "was killed there", "pgsqlms drill --yes")
	r.expect(step{words: []string{"n1"}, script: "pgsqlms drill --yes --cleanup"}, "the resource pgsqlms-watchdog-test")
	r.assertNoDrillIsLeft()

	r.killAt("n1", "pgsqlms drill --yes --steps switchover", "n[23] is promoted", 1)
	require.NoError(r.t, r.await([]string{"streams n1", "idle"}))
	r.expect(step{words: []string{"n1"}, script: "pgsqlms drill --yes --steps switchover"}, "the constraint cli-prefer")
	r.assertNoDrillIsLeft()
	r.returnToFirst()
}

// returnToFirst makes n1 the primary of a cluster that is well.
func (r *reader) returnToFirst() {
	r.awaitWhole()
	r.asked("n1", 0, "", "pgsqlms switchover --yes n1")
	r.awaitWhole()
}

// beforeIPMI puts the branches of a case statement on ipmitool's arguments into its wrapper.
func (r *reader) beforeIPMI(branches string) (undo func()) {
	const wrapper = "/usr/local/sbin/fence-ipmitool"
	require.NoError(r.t, r.onAll(fmt.Sprintf("mv %s %[1]s.real; cat >%[1]s <<'END'\n#!/bin/sh\n"+
		"case \"$*\" in %s;; esac\nexec %[1]s.real \"$@\"\nEND\nchmod +x %[1]s", wrapper, branches)))
	return func() { require.NoError(r.t, r.onAll("mv "+wrapper+".real "+wrapper)) }
}

// drillAsynchronously has the primary send no WAL in its last second, as under load.
func (r *reader) drillAsynchronously() {
	r.as("n1", "pcs resource update pgsqld sync=false; crm_resource --wait")
	r.asked("n1", 1, "can be lost", "pgsqlms explain --if-lost n1")
	undo := r.beforeIPMI(`*"power off"*) ssh "n$(echo "$*" | sed 's/.*10\.0\.0\.\(.\).*/\1/')" ` +
		`"pkill -STOP -f '[w]alsender'"; sleep 1`)
	defer undo()
	r.asked("n1", 0, "", "pgsqlms drill --dry-run")
	const reset = "pgsqlms drill --yes --steps reset"
	r.expect(step{words: []string{"n1"}, script: reset, code: 1}, "add --allow-data-loss")
	r.expect(step{words: []string{"n1"}, script: reset + " --allow-data-loss", code: 1}, "rows lost")
	assert.NoError(r.t, r.shows("a failover can lose acknowledged commits"))
	assert.Regexp(r.t, `reset of n\d +FAILED +[\d.]+ s +[1-9]\d* `, r.said)
	assert.NoError(r.t, r.shows("it holds asynchronous commits"))
	victim := regexp.MustCompile(`reset of (n\d)`).FindStringSubmatch(r.said)[1]
	r.assertNoDrillIsLeft()
	r.as(victim, "pgsqlms rejoin --yes --checkpoint")
	r.returnToFirst()
}

//go:build lab && qemu

package pages

import (
	"context"
	"errors"
	"flag"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/test/lab"
)

var guestNames = flag.String("guests", "n1", "the nodes that are guests; the others are hosts of the lab")

const patiently = " --query-timeout 30s"

// patientPcs raises pcs's timeout in its source, because "pcs cluster setup" has no option for it.
const patientPcs = `sed -i 's/^default_request_timeout = .*/default_request_timeout = 900/' ` +
	`/usr/lib/python3/dist-packages/pcs/settings.py`

// patientOperations gives each operation ten times its timeout, and lets the monitors run every 5 and 6 s.
const patientOperations = `cibadmin --query --scope resources |
	sed -E 's/(timeout="[0-9]+)s"/\10s"/; s/interval="1s"/interval="5s"/; s/interval="2s"/interval="6s"/' |
	cibadmin --replace --scope resources --xml-pipe`

// forEmulation are the quick start's timeouts, and what is typed instead.
var forEmulation = []string{
	"n3 --enable", "n3 totem token=10000 --enable",
	"SBD_DELAY_START=30", "SBD_DELAY_START=60 SBD_WATCHDOG_TIMEOUT=30",
	"stonith-watchdog-timeout=10", "stonith-watchdog-timeout=60",
	"pgsqlms init", "pgsqlms init" + patiently,
	"--clients 192.0.2.0/24", "--clients 192.0.2.0/24\n" + patientOperations,
	"pgsqlms join", "pgsqlms join" + patiently,
	"pgsqlms status", "pgsqlms status" + patiently,
	"pgsqlms drill", "pgsqlms drill" + patiently,
}

// The quick start with its drill on Debian's kernel, and what the lab's hosts cannot show: a watchdog device, and
// systemd-networkd.
func TestQuickStartOnGuests(t *testing.T) {
	guests, drill := strings.Fields(*guestNames), quickStartDrill
	require.Contains(t, guests, "n1", "the drill resets the primary")
	r := atHosts(t, "g", lab.Config{
		Systemd: lab.HostsInstalled, Nodes: 3, Guests: guests, ReadyTimeout: 15 * time.Minute,
	})
	r.rename(forEmulation...)
	t.Log(r.output("n1", "uname -srv; systemd-detect-virt; sbd query-watchdog; networkctl list"))

	r.part("Setup", func() {
		require.NoError(r.t, r.onAll(patientPcs))
		r.perform(task{drill.page, "1. Packages"})
		r.perform(clusterWithPcs) // init has no flag for these timeouts, and keeps a cluster that exists
		cluster := task{drill.page, "2. The cluster"}
		steps := r.stepsOf(cluster)
		steps[0].answers = steps[0].answers[:1]
		r.perform(cluster, steps...)
		r.perform(task{drill.page, "Try it"})
		for _, n := range r.Nodes() {
			r.asked(n.Name, 0, "", "pgsqlms check"+patiently)
		}
		assert.Zero(r.t, r.resetCount())
	})
	r.part("Drill", func() {
		steps := r.stepsOf(drill)
		steps[0].words = []string{"n2"} // a drill resets the primary only if it runs on a standby
		assert.Equal(r.t, "n1", r.watchdogResetsOne(func() { r.perform(drill, steps...) }))
		require.NoError(r.t, r.await([]string{"ready", "primary n1"}))
	})
	r.part("Networkd", func() { r.restartNetworkd("n1") })
	r.part("Watchdog", func() { r.stopSBD("n1") })
}

// watchdogResetsOne wants QEMU to report one reset during a procedure, by the watchdog, and only that node to have a
// new boot ID. It returns the node.
func (r *reader) watchdogResetsOne(procedure func()) string {
	bootID := func(node string) string {
		require.NoError(r.t, r.AwaitBoot(r.ctx, node))
		return strings.TrimSpace(r.output(node, "cat /proc/sys/kernel/random/boot_id"))
	}
	earlier, before := r.resetCount(), map[string]string{}
	for _, n := range r.Nodes() {
		before[n.Name] = bootID(n.Name)
	}
	procedure()
	resets, err := r.Fencings()
	require.NoError(r.t, err)
	require.Len(r.t, resets, earlier+1)
	reset := resets[earlier]
	assert.Equal(r.t, lab.ByWatchdog, reset.By)
	for node, old := range before {
		now := bootID(node)
		assert.Equal(r.t, node == reset.Victim, now != old, node)
		if now != old {
			r.t.Logf("%s was reset by %s; its boot ID was %s, and is %s", node, reset.By, old, now)
		}
	}
	return reset.Victim
}

// makePrimary switches over unless the node is the primary already.
func (r *reader) makePrimary(node string) {
	r.awaitWhole()
	if r.hold(r.ctx, []string{"primary " + node}) != nil {
		r.as(node, "pgsqlms switchover "+node+" --yes"+patiently)
	}
	require.NoError(r.t, r.await([]string{"ready", "primary " + node}))
}

// restartNetworkd checks what production.md says: a restart removes the virtual IP, unless KeepConfiguration is set.
func (r *reader) restartNetworkd(node string) {
	r.makePrimary(node)
	removes := func() bool {
		changes := r.output(node, "timeout 40 ip -timestamp -oneline monitor address & sleep 2; "+
			"systemctl restart systemd-networkd; wait")
		r.t.Logf("changes of addresses:\n%s", changes)
		require.NoError(r.t, r.await([]string{"ready", "primary " + node}))
		return slices.ContainsFunc(strings.Split(changes, "\n"), func(line string) bool {
			return strings.Contains(line, "Deleted") && strings.Contains(line, " "+r.VIP()+"/")
		})
	}
	assert.True(r.t, removes(), "without KeepConfiguration")
	r.as(node, "echo KeepConfiguration=static >>"+lab.GuestNetwork)
	assert.False(r.t, removes(), "with KeepConfiguration")
}

// stopSBD leaves nobody to feed the primary's watchdog, or to reboot its node. The device has to reset it.
func (r *reader) stopSBD(node string) {
	r.makePrimary(node)
	c := r.startClients()
	victim := r.watchdogResetsOne(func() {
		resets := r.resetCount()
		r.as(node, "systemctl kill --signal STOP sbd")
		require.NoError(r.t, lab.Await(r.ctx, stateBound, lookEvery, func(context.Context) error {
			if r.resetCount() == resets {
				return errors.New(node + " is not reset")
			}
			return nil
		}))
		assert.NotEqual(r.t, node, c.write())
	})
	assert.Equal(r.t, node, victim)
	r.awaitWhole()
	c.assertAllKept()
}

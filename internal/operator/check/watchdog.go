package check

import (
	"fmt"
	"time"

	"pgsqlms/internal/crm"
	"pgsqlms/internal/diagnosis"
)

const WatchdogCheck = "watchdog"

// watchdogTimeouts compares the timeout of this node's watchdog with those of Corosync and Pacemaker.
func (j *checker) watchdogTimeouts() {
	sbd, err := j.Watchdog.SBD.Get()
	sync, syncErr := j.Watchdog.QdeviceSync.Get()
	j.unanswered("watchdog-unasked", WatchdogCheck, "the watchdog's timeout", err, "pcs stonith sbd config")
	j.unanswered("qdevice-unasked", WatchdogCheck, "whether a qdevice suits the watchdog", syncErr,
		"corosync-cmapctl quorum.device.")
	switch {
	case err != nil:
	case !sbd.HasDisk():
		if sbd.Changed {
			j.Warn("sbd-changed", WatchdogCheck, j.Node, sbd.File+" was changed after sbd had started",
				"an sbd that runs with the timeout in that file",
				"pcs cluster stop; pcs cluster start, on "+j.Node)
		}
		if sbd.SyncUnset {
			j.Warn("sbd-sync-unset", WatchdogCheck, j.Node,
				sbd.File+" lacks SBD_SYNC_RESOURCE_STARTUP: sbd may reset the node after a clean stop of Pacemaker",
				"SBD_SYNC_RESOURCE_STARTUP=yes", "docs/manual-operations.md#let-sbd-recognize-a-clean-stop")
		}
		j.watchdogAndCorosync(sbd, sync)
		j.watchdogWait(sbd, sync)
	case j.CIB.WatchdogCovers(j.Node):
		j.notAsked("watchdog-on-disk", WatchdogCheck, j.Node,
			"the watchdog's timeout is on SBD's disk, which is not read", "sbd -d DEVICE dump")
	}
}

// watchdogAndCorosync checks that the watchdog outlasts Corosync's waits. sync is a qdevice's sync_timeout, which sbd
// compares in whole seconds (sbd_cpg_membership_health_update in sbd-cluster.c).
func (j *checker) watchdogAndCorosync(sbd crm.SBD, sync time.Duration) {
	if sync.Truncate(time.Second) > sbd.Timeout {
		j.Fail("qdevice-outlasts-watchdog", WatchdogCheck, j.Node,
			fmt.Sprintf("the qdevice's sync_timeout is %g s, and the watchdog's timeout %g s: sbd distrusts the "+
				"quorum, so it resets the node, or keeps Pacemaker from starting", sync.Seconds(),
				sbd.Timeout.Seconds()),
			"a watchdog's timeout of at least sync_timeout", "docs/fencing.md#sbd-with-a-qdevice")
	}
	if d, err := j.Detection.Get(); err == nil && d.Token >= sbd.Timeout {
		j.Warn("token-outlasts-watchdog", WatchdogCheck, j.Node,
			fmt.Sprintf("Corosync's token is %g s, and the watchdog's timeout %g s: a stall that Corosync tolerates "+
				"resets the node", d.Token.Seconds(), sbd.Timeout.Seconds()),
			"a watchdog's timeout above the token", "lower the token, or raise SBD_WATCHDOG_TIMEOUT: "+
				"docs/fencing.md#timeouts")
	}
}

// watchdogWait checks that the other nodes wait until this one has reset itself.
func (j *checker) watchdogWait(sbd crm.SBD, sync time.Duration) {
	if !j.CIB.WatchdogCovers(j.Node) {
		return
	}
	property, wait := j.CIB.WatchdogWait()
	if wait < 0 { // pcmk__auto_fencing_watchdog_timeout
		wait = 2 * sbd.Timeout
	}
	least, advised := sbd.WatchdogWaits(sync)
	parts := "the watchdog's timeout"
	if sync > 0 {
		parts += " plus the qdevice's sync_timeout"
	}
	j.Verify("watchdog-wait-short", wait >= least, diagnosis.Finding{
		Check: WatchdogCheck, Level: diagnosis.LevelError, Node: j.Node,
		Found: fmt.Sprintf("%s is %g s, and the watchdog's timeout %g s", property, wait.Seconds(),
			sbd.Timeout.Seconds()),
		Expected: fmt.Sprintf(
			"%g s or more, %s plus %g s: otherwise a standby can be promoted while the old primary still runs",
			least.Seconds(), parts, crm.FeedingMargin.Seconds()),
		ToDo: diagnosis.SetProperty(property, fmt.Sprintf("%g", advised.Seconds())),
	})
}

package check

import (
	"fmt"
	"time"

	"pgsqlms/internal/commands/shared/diagnosis"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/sys/systemd"
	"pgsqlms/internal/text/shell"
)

const WatchdogCheck = "watchdog"

// watchdogTimeouts compares the timeout of this node's watchdog with those of Corosync and Pacemaker.
func (j *checker) watchdogTimeouts() {
	sbd, err := j.Watchdog.SBD.Get()
	sync, syncErr := j.Watchdog.QdeviceSync.Get()
	j.unanswered("watchdog-unasked", WatchdogCheck, "the watchdog's timeout", err, "pcs stonith sbd config")
	j.unanswered("qdevice-unasked", WatchdogCheck, "whether a qdevice suits the watchdog", syncErr,
		"corosync-cmapctl quorum.device.")
	j.corosyncDelay(sbd)
	switch {
	case err != nil:
	case !sbd.HasDisk():
		if sbd.Changed {
			j.Warn("sbd-changed", WatchdogCheck, j.Node, sbd.File+" was changed after sbd had started",
				"an sbd and a Pacemaker that run with the settings in that file",
				crm.RestartWithSBD+", on "+j.Node+" while it is a standby")
		}
		if sbd.SyncUnset {
			j.Warn("sbd-sync-unset", WatchdogCheck, j.Node,
				sbd.File+" lacks "+crm.SBDSync+": sbd may reset the node after a clean stop of Pacemaker",
				crm.SBDSync+"=yes", j.joinAgain())
		}
		j.watchdogAndCorosync(sbd, sync)
		j.watchdogWait(sbd, sync)
	case j.CIB.WatchdogCovers(j.Node):
		j.notAsked("watchdog-on-disk", WatchdogCheck, j.Node,
			"the watchdog's timeout is on SBD's disk, which is not read",
			shell.Line("sbd", "-d", sbd.Devices[0], "dump"))
	}
}

// corosyncDelay checks that Corosync starts as late as sbd. A longer delay of the administrator's counts.
func (j *checker) corosyncDelay(sbd crm.SBD) {
	sleeps, err := j.Watchdog.Sleeps.Get()
	j.unanswered("corosync-delay-unasked", WatchdogCheck, "whether Corosync's start is delayed", err,
		"systemctl cat "+systemd.Corosync)
	if err == nil && (sleeps.Own < sleeps.Needed(sbd.Delay) || sleeps.Own > sbd.Delay) {
		j.Warn("corosync-not-delayed", WatchdogCheck, j.Node,
			fmt.Sprintf("sbd delays Pacemaker's start by %g s, and Corosync does not wait as long",
				sbd.Delay.Seconds()),
			"the same delay: otherwise a failover waits for the old primary's Pacemaker if that node boots quickly",
			j.joinAgain())
	}
}

// joinAgain returns the remedy for what init and join write on each node.
func (j *checker) joinAgain() string {
	if j.NoInstance {
		return "docs/fencing.md#what-sbd-needs-on-each-node"
	}
	return "pgsqlms join, on " + j.Node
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

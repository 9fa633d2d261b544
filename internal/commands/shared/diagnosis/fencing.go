package diagnosis

import (
	"fmt"
	"slices"
	"strings"

	"pgsqlms/internal/commands/shared/survey"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/text/console"
	"pgsqlms/internal/text/shell"
)

// FencingPage describes the ways to fence a node.
const FencingPage = "docs/fencing.md (/usr/share/doc/pgsqlms)"

// Fencing returns the findings about a cluster's fencing that are not at LevelOK. The cluster needs no resource of this
// agent. Of the survey, it needs only CIB, State, Qdevice and WatchdogWait.
func Fencing(f survey.Survey) []Case {
	d := &Diagnosis{Survey: f}
	conditions := slices.DeleteFunc(slices.Clone(clusterConditions), func(c Condition) bool {
		return !slices.Contains(ofFencing, c.Code)
	})
	d.lookFor(conditions, 0, nil)
	j := Collector{Diagnosis: d}
	j.NamedByDevices()
	j.FencePower()
	d.add(len(conditions), Condition{Shown: InCheck}, "", j.Cases)
	return d.Select(func(Case) bool { return true })
}

const FenceDevicesCheck = "fence devices"

// workingFencing checks that a fence device runs, or that the nodes fence themselves by their watchdogs.
func workingFencing(d *Diagnosis) []Case {
	const result = ": a node that is lost is not fenced, and no other node is promoted"
	up, _ := fenceDevices(d)
	running := "running: " + console.OrNone(up)
	switch {
	case !d.Live():
		return nil
	case slices.ContainsFunc(d.NodeNames(), d.WatchdogFences):
		return AsExpected(running + "; nodes fence themselves by their watchdog, whose timeout is set")
	case len(up) > 0:
		return AsExpected(running)
	case !d.CIB.Fencing():
		return nil
	case d.NeedsQdevice():
		return watchdogsOfTwoNodes(d)
	case d.CIB.HasWatchdog():
		todo := FencingPage
		if property, _ := d.CIB.WatchdogWait(); d.WatchdogWait > 0 {
			todo = "if all nodes have this one's SBD_WATCHDOG_TIMEOUT, then: " +
				SetProperty(property, fmt.Sprintf("%g", d.WatchdogWait.Seconds()))
		}
		return Report(
			"no fence device runs, and SBD's watchdog is not used, because stonith-watchdog-timeout is unset or 0"+
				result,
			"a fence device that runs, or twice SBD_WATCHDOG_TIMEOUT in stonith-watchdog-timeout", todo)
	}
	return Report("no fence device runs"+result, "a fence device that runs", FencingPage)
}

// watchdogsOfTwoNodes reports two nodes that have only their watchdogs, and no qdevice that is known. Neither node can
// tell a dead peer from a broken network, so sbd resets the remaining node too.
func watchdogsOfTwoNodes(d *Diagnosis) []Case {
	if _, err := d.Qdevice.Get(); err != nil {
		found := Report("whether the two nodes have the qdevice that fencing by watchdog needs: "+
			console.FirstLine(err), "", "corosync-quorumtool -s")
		found[0].Level = LevelUnknown
		return found
	}
	return Report("two nodes without a qdevice have only their watchdogs for fencing: if one node is lost, the other "+
		"one may reset itself too",
		"a qdevice, a third node, or a fence device that runs", FencingPage)
}

// NamedByDevices looks in the configuration for nodes that no device fences. A check asks the fencer instead, see
// fenceable.
func (j *Collector) NamedByDevices() {
	if j.Has(NoFenceDevice) {
		return
	}
	for _, node := range j.NodesToFence() {
		if len(j.CIB.DevicesFor(node)) == 0 {
			j.NoDeviceOf(node)
		}
	}
}

// needPower are the prefixes of the agents that succeed only while the node has power. All but the last talk to a
// management controller (BMC) on the node's own board; fence_kdump waits for a message from the node's crash kernel.
var needPower = []string{
	"fence_ipmilan", "fence_ilo", "fence_idrac", "fence_drac", "fence_imm", "fence_redfish", "fence_amt", "fence_alom",
	"fence_rsa",
	"fence_rsb", "external/ipmi", "external/riloe", "external/drac5", "external/ibmrsa", "ipmilan", "fence_kdump",
}

// chassisAgent begins like an agent of needPower, but talks to the manager of an enclosure, which outlives a node's
// power.
const chassisAgent = "fence_ilo_moonshot"

// worksWithoutPower reports whether the named device can fence a node that has lost its power.
func (d *Diagnosis) worksWithoutPower(name string) bool {
	return slices.ContainsFunc(d.CIB.FenceDevices, func(device crm.FenceDevice) bool {
		shares := slices.ContainsFunc(needPower, func(prefix string) bool {
			return strings.HasPrefix(device.Agent, prefix)
		})
		return device.Name == name && device.Agent != crm.WatchdogAgent && (!shares || device.Agent == chassisAgent)
	})
}

// survivesPowerLoss reports whether Pacemaker can fence a node whose management controller has lost its power too.
//
// Without levels, the fencer tries each device. It then waits for the watchdog only if no attempt has timed out, and
// all have failed within 1.2 times stonith-timeout (request_peer_fencing), which a dead controller does not guarantee.
// With levels it uses only their devices, and skips the watchdog of a lost node unless that is the last level
// (stonith_choose_peer).
func (d *Diagnosis) survivesPowerLoss(node string) bool {
	levels := d.CIB.FencingLevels(node)
	if len(levels) == 0 {
		return slices.ContainsFunc(d.CIB.DevicesFor(node), d.worksWithoutPower)
	}
	if d.WatchdogFences(node) && slices.Equal(levels[len(levels)-1], []string{crm.WatchdogDevice}) {
		return true
	}
	return slices.ContainsFunc(levels, func(devices []string) bool {
		return !slices.ContainsFunc(devices, func(name string) bool { return !d.worksWithoutPower(name) })
	})
}

// sharingPower returns the node's fence devices that lose their power together with it.
func (d *Diagnosis) sharingPower(node string) []string {
	return slices.DeleteFunc(d.CIB.DevicesFor(node), d.worksWithoutPower)
}

// FencingNeedsPower reports whether a node can be fenced only while its management controller has power.
func (d *Diagnosis) FencingNeedsPower(node string) bool {
	return d.CIB.Fencing() && len(d.sharingPower(node)) > 0 && !d.survivesPowerLoss(node)
}

// CanFence reports whether a node has a watchdog or a fence device, as far as the configuration tells.
func (d *Diagnosis) CanFence(node string) bool {
	return !d.Has(NoFenceDevice) && (d.WatchdogFences(node) || len(d.CIB.DevicesFor(node)) > 0)
}

// FencePower warns of nodes that cannot be fenced after a power loss, because their fence devices share their power.
func (j *Collector) FencePower() {
	var nodes, devices []string
	for _, node := range j.NodeNames() {
		if j.FencingNeedsPower(node) {
			nodes, devices = append(nodes, node), append(devices, j.sharingPower(node)...)
		}
	}
	if len(nodes) == 0 {
		return
	}
	slices.Sort(devices)
	expected := "a second fencing level with power of its own, such as a switched power outlet, or SBD with a watchdog"
	if slices.ContainsFunc(nodes, j.WatchdogFences) {
		expected = "the device " + crm.WatchdogDevice +
			" as the last fencing level: otherwise Pacemaker may give up before it waits for the watchdog"
	}
	j.Warn("fence-device-shares-power", FenceDevicesCheck, "",
		"the fencing of "+console.OrNone(nodes)+" depends on a device that shares the node's power ("+
			console.OrNone(slices.Compact(devices))+"): after a power loss, fencing fails and no node is promoted",
		expected, FencingPage)
}

func (j *Collector) NoDeviceOf(node string) {
	j.Fail("no-device-of-node", FenceDevicesCheck, node, "no device fences it",
		"a device for it: without one, no node is promoted in its place once it is lost",
		FencingPage+"; stonith_admin --list "+shell.Word(node))
}

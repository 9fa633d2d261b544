package check

import (
	"fmt"
	"slices"

	"pgsqlms/internal/commands/shared/diagnosis"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/resource/lease"
	"pgsqlms/internal/sys/gate"
	"pgsqlms/internal/text/console"
	"pgsqlms/internal/text/shell"
)

// LeaseCheck is the check of the primary's lease.
const LeaseCheck = "lease"

const leaseCode diagnosis.Code = "lease"

const (
	waitsForWatchdog = "a failover waits for the watchdog"
	otherwiseWaits   = ": otherwise " + waitsForWatchdog
)

// primaryLease checks that a lost primary would be replaced when its lease has run out. A configuration that rules the
// lease out is no problem, since the watchdog's time applies.
func (j *checker) primaryLease() {
	j.unanswered("lease-unasked", LeaseCheck, "whether the primary holds a lease", j.Lease.Held.Failure(),
		"pgsqlms status")
	if !j.Live() || j.warnsOfUnusedDevices() || !j.CIB.WatchdogFencing() {
		return
	}
	nodes, device := j.NodeNames(), j.CIB.LeaseDevice()
	hasDevice := func(node string) bool { return len(j.CIB.DevicesFor(node)) > 0 }
	awaitsJoin := func(node string) bool { return j.CIB.AwaitsJoin(j.Resource, node) }
	switch unsuitable := j.LeaseUnsuitable(j.Primary); {
	case slices.ContainsFunc(nodes, hasDevice), slices.ContainsFunc(nodes, awaitsJoin):
	case unsuitable != nil:
		j.withoutLease(unsuitable.Error())
	case j.CIB.MayGetLeaseDevice(j.Resource.Name):
		j.Warn("lease-device-missing", LeaseCheck, "", "the cluster has no fencing levels for the primary's lease",
			"those levels"+otherwiseWaits, "when all nodes have the same version, on the primary: pgsqlms init")
	case device == "":
		j.withoutLease("the cluster has a fence device or levels of its own, or a Pacemaker older than 2.1.2")
	case j.CIB.IsLeaseDisabled():
		j.withoutLease(device + " is disabled; to undo that: pcs stonith enable " + shell.Word(device))
	case !slices.ContainsFunc(nodes, j.CIB.TriesLeaseFirst):
		j.withoutLease(device + " is not the fencing level before the watchdog")
	case !j.warnsOfLeasePrograms() && !j.warnsOfLeaseDevice(device):
		j.heldLease()
	}
}

func (j *checker) withoutLease(why string) { j.Pass(LeaseCheck, "", waitsForWatchdog+": "+why) }

// warnsOfUnusedDevices warns of fence devices that were added after the lease's levels, until a primary deletes those.
func (j *checker) warnsOfUnusedDevices() bool {
	unused := j.CIB.HiddenByLease()
	if len(unused) > 0 {
		j.Warn("lease-hides-devices", LeaseCheck, "",
			"Pacemaker never uses "+console.And(unused)+
				", because the fencing levels name only the lease and the watchdog",
			"fencing levels for each node that name its device", "docs/fencing.md#the-watchdog-as-the-second-level")
	}
	return len(unused) > 0
}

func (j *checker) warnsOfLeasePrograms() bool {
	for _, path := range j.Lease.Lacks {
		todo := "install the package of pgsqlms again, or link that path to /usr/sbin/pgsqlms"
		if path == gate.Program {
			todo = "install the package nftables"
		}
		j.Warn("lease-program-missing", LeaseCheck, j.Node, path+" is missing", "that program"+otherwiseWaits, todo)
	}
	return len(j.Lease.Lacks) > 0
}

func (j *checker) warnsOfLeaseDevice(device string) bool {
	isDown := slices.ContainsFunc(j.State.Instances, func(i crm.Instance) bool {
		isStopped := i.Role == crm.RoleStopped && i.Managed && !i.Disabled && !i.UnderWay()
		return i.Resource == device && (i.Failed || isStopped)
	})
	if isDown {
		j.Warn("lease-device-down", LeaseCheck, "", "the fence device "+device+" is stopped, or has failed",
			"that it runs"+otherwiseWaits,
			"pgsqlms check on each node; then: crm_resource --cleanup -r "+shell.Word(device))
	}
	return isDown
}

// heldLease judges what the standbys show.
func (j *checker) heldLease() {
	held, err := j.Lease.Held.Get()
	away := slices.IndexFunc(j.Nodes, func(n diagnosis.Node) bool { return n.Name != j.Primary && !n.Follows() })
	primary, _ := j.State.On(j.Resource.Name, j.Primary)
	switch unprotected := lease.Unprotected(&j.Record, j.Primary, j.CIB.NodeNames); {
	case err != nil:
	case unprotected != nil:
		j.withoutLease(unprotected.Error())
	case len(held.Missing) == 0:
		j.Pass(LeaseCheck, "", fmt.Sprintf(
			"%s holds a lease of %g s on all standbys, so a failover does not wait for its watchdog",
			j.Primary, held.Terms.Open.Seconds()))
	case away >= 0:
		j.withoutLease("the lease needs all standbys, and " + j.Nodes[away].Name + " does not stream")
	case j.State.Maintenance || !primary.Managed:
		j.withoutLease("a primary that Pacemaker does not manage holds no lease")
	case j.Lease.IsNew:
		j.withoutLease("the new primary holds no lease yet")
	default:
		j.Warn("lease-not-held", LeaseCheck, j.Primary, "it holds no lease on "+console.And(held.Missing),
			"a lease on all standbys"+otherwiseWaits,
			`pgsqlms check on that node, and look for "holds no lease" in its journal`)
	}
}

package check

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"pgsqlms/internal/commands/shared/diagnosis"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/election"
	"pgsqlms/internal/ocf"
	"pgsqlms/internal/text/console"
	"pgsqlms/internal/text/shell"
	"pgsqlms/metadata"
)

// quorumPolicy warns of a cluster that is told to continue without quorum.
func (j *checker) quorumPolicy() {
	if j.CIB.NoQuorumPolicy() == crm.NoQuorumIgnore && !j.needsTwoNode() {
		j.Warn("quorum-ignored", "quorum", "", crm.NoQuorumProperty+"="+crm.NoQuorumIgnore,
			"stop, the default: with ignore, a part of the cluster that is cut off goes on, and fences the others",
			diagnosis.QuorumMatters)
	}
}

// fenceable checks for each other node whether this one could fence it. A node's device is usually banned from that
// node, so no node can check this for itself.
func (j *checker) fenceable() {
	const check = diagnosis.FenceDevicesCheck
	if j.NoInstance { // a promotion needs a node with PostgreSQL, which can fence in this one's place
		j.NamedByDevices()
		return
	}
	for _, node := range j.NodesToFence() {
		devices, err := j.Fencers[node].Get()
		var others []string
		for _, device := range j.CIB.FenceDevices {
			if device.Names(node) {
				others = append(others, device.Name)
			}
		}
		switch {
		case err != nil:
			j.Unknown("fencing-unasked", check, node, "whether anything fences it: "+console.FirstLine(err),
				"stonith_admin --list "+shell.Word(node))
		case len(devices) == 0 && len(others) > 0:
			j.Warn("not-fenced-from-here", check, node, "it cannot be fenced from "+j.Node+", where "+
				console.OrNone(others)+" may not be used", "a device that any other node may use",
				"crm_resource --constraints -r "+shell.Word(others[0]))
		case len(devices) == 0:
			j.NoDeviceOf(node)
		default:
			j.Pass(check, node, "it is fenced by "+console.OrNone(devices))
		}
	}
}

// detection reports how many seconds Corosync takes to detect a lost node. If that is the primary's node, no client can
// write meanwhile.
func (j *checker) detection() {
	const check = "lost node"
	d, err := j.Detection.Get()
	if err != nil {
		j.Unknown("detection-unasked", check, j.Node, "after how long a lost node is noticed: "+console.FirstLine(err),
			"corosync-cmapctl -g runtime.config.totem.token, on "+console.OrUnknown(j.Node, false))
		return
	}
	j.Pass(check, "", fmt.Sprintf("noticed after %.1f s (Corosync's token %.1f s, consensus %.1f s), then fenced",
		d.Total().Seconds(), d.Token.Seconds(), d.Consensus.Seconds()))
}

// twoNodes checks what a cluster of only two nodes needs: quorum when one is lost and, since both then have it, a delay
// so that they do not fence each other at once.
func (j *checker) twoNodes() {
	if !j.HasTwoNodes() {
		return
	}
	const check = "quorum"
	ignore := j.CIB.NoQuorumPolicy() == crm.NoQuorumIgnore
	q, err := j.Quorum.Get()
	switch {
	case err != nil:
		j.Unknown("two-nodes-unasked", check, j.Node, "whether one of the two nodes can go on without the other: "+
			console.FirstLine(err), "corosync-quorumtool -s, on "+console.OrUnknown(j.Node, false))
		return
	case q.Has(crm.FlagTwoNode) && q.Expected > 2:
		j.Fail("two-node-of-more", check, "", fmt.Sprintf("two_node, and %d expected votes", q.Expected),
			"2: one vote is a quorum, also for a part that has lost the others",
			"take the nodes that no longer exist out of corosync.conf, on both nodes, then corosync-cfgtool -R: "+
				"docs/nodes.md#remove-a-node")
	case !j.needsTwoNode():
	case ignore: // advise two_node first: changing only the policy would stop both nodes
		j.Warn("two-nodes-ignoring-quorum", check, "", "two nodes, flags "+console.OrNone(q.Flags)+", "+
			crm.NoQuorumProperty+"="+crm.NoQuorumIgnore,
			"two_node: 1 in corosync.conf, or a qdevice, and stop, the default: Corosync says then which of the two "+
				"goes on", diagnosis.QuorumToDo(&j.Survey))
	default:
		j.Warn("two-nodes-without-majority", check, "", "two nodes, and flags "+console.OrNone(q.Flags),
			"two_node: 1 in corosync.conf, or a qdevice: without either, the node that is left has no quorum",
			diagnosis.TwoNode)
	}
	if !j.CIB.Fencing() || !ignore && !q.Has(crm.FlagTwoNode) {
		return
	}
	delays, idle := j.CIB.FencingDelays()
	found := console.OrNone(delays)
	if idle != "" && len(delays) == 0 {
		found = idle + ", and no resource has a priority"
	}
	j.Verify("no-fencing-delay", len(delays) > 0, diagnosis.Finding{
		Check: "fencing delay", Level: diagnosis.LevelWarning,
		Found: found,
		Expected: "a delay: without one, each node fences the other at the same moment when the network between them " +
			"fails",
		ToDo: fmt.Sprintf("crm_resource --meta -r %s -p priority -v 1; pcs property set priority-fencing-delay=15s",
			shell.Word(j.Resource.TopLevelName())) + diagnosis.TwoNodesPage,
	})
}

// needsTwoNode reports whether the cluster has two nodes, and Corosync reports no setting that lets one continue
// without the other.
func (j *checker) needsTwoNode() bool {
	q, err := j.Quorum.Get()
	return j.HasTwoNodes() && err == nil && !q.Has(crm.FlagTwoNode, crm.FlagQdevice, crm.FlagTieBreaker)
}

// stickiness checks that resource-stickiness outweighs every promotion score. Otherwise Pacemaker 2 moves a healthy
// standby's instance to a node with a higher score on which PostgreSQL is stopped. The primitive's value overrides the
// clone's.
func (j *checker) stickiness() {
	const name, enough = "resource-stickiness", "2000"
	r := j.Resource
	if r.Clone == "" {
		return
	}
	todo := shell.Line("crm_resource", "--meta", "-r", r.Clone, "-p", name, "-v", enough)
	if origin, set := r.Origin[name]; set && origin == crm.OfPrimitive {
		todo = r.UnsetCommand(name) + "; " + todo
	}
	j.Verify("low-stickiness", r.Stickiness() > election.ScorePrimary, diagnosis.Finding{
		Check: "stickiness", Level: diagnosis.LevelWarning,
		Found: name + "=" + console.OrUnset(r.Meta[name]),
		Expected: "more than any promotion score, such as " + enough +
			": with less, Pacemaker 2 may restart a healthy standby when another node comes back",
		ToDo: todo,
	})
}

// operations compares the configured operations with the meta-data. No timeout may be shorter, and no interval longer
// than the ones PAF suggests, which a cluster may have inherited.
func (j *checker) operations() {
	const check = "operations"
	before := len(j.Cases)
	intervals := map[string]bool{}
	for _, want := range metadata.Actions() {
		if !slices.Contains([]string{metadata.Start, metadata.Stop, metadata.Promote, metadata.Demote, metadata.Monitor,
			metadata.Notify}, want.Name) {
			continue
		}
		op, found := j.Resource.Operation(want.Name, crm.Role(want.Role))
		if !found {
			l := diagnosis.LevelWarning
			if want.Name == metadata.Monitor {
				l = diagnosis.LevelError
			}
			j.operation("operation-missing", l,
				opCommand(j.Resource.Name, want.Name, options(diagnosis.RecommendedOp(want))),
				opName(want)+" is not configured", "timeout "+want.Timeout.String())
			continue
		}
		j.commonOptions(want, op)
		if want.Name == metadata.Monitor {
			j.monitor(want, op, intervals)
		}
	}
	if len(j.Cases) == before {
		j.Pass(check, "", "timeouts as recommended, or safer"+j.slowMonitor())
	}
}

// slowMonitor describes the cost of a monitor whose interval is longer than recommended.
func (j *checker) slowMonitor() string {
	for _, want := range metadata.Actions() {
		if want.Name != metadata.Monitor {
			continue
		}
		op, _ := j.Resource.Operation(want.Name, crm.Role(want.Role))
		if d, ok := crm.Interval(op.Interval); ok && d > want.Interval {
			return fmt.Sprintf(
				"; a PostgreSQL that hangs in the role %s is noticed up to %s later, interval=%s is recommended",
				want.Role, d, diagnosis.RecommendedOp(want).Interval)
		}
	}
	return "; intervals as recommended"
}

// maxMonitorInterval returns the longest monitor interval that gives no warning: the one that PAF suggests for the
// role.
func maxMonitorInterval(role metadata.Role) time.Duration {
	if role == metadata.RolePromoted {
		return 15 * time.Second
	}
	return 16 * time.Second
}

// operation adds a finding about an operation. fix is the pcs command that corrects it.
func (j *checker) operation(c diagnosis.Code, l diagnosis.Level, fix, found, expected string) {
	j.Add(c, diagnosis.Finding{
		Check: "operations", Level: l,
		Found:    found,
		Expected: expected,
		ToDo:     fix + ", or crm configure edit " + shell.Word(j.Resource.Name),
	})
}

// updateOpCommand returns the command that changes some options of an operation and keeps the others. It repeats them
// all, because pcs recreates the operation from its arguments. An option without a value is left out.
func (j *checker) updateOpCommand(op crm.Op, changes map[string]string) string {
	all := maps.Clone(op.Own)
	maps.Copy(all, changes)
	return opCommand(j.Resource.Name, op.Name, all)
}

func opName(a metadata.Action) string { return diagnosis.RecommendedOp(a).Title() }

// commonOptions checks the options that every operation has.
func (j *checker) commonOptions(want metadata.Action, op crm.Op) {
	if d, ok := crm.Duration(op.Timeout); !ok || d < want.Timeout {
		fix := j.updateOpCommand(op, map[string]string{"timeout": diagnosis.RecommendedOp(want).Timeout})
		j.operation("operation-timeout", diagnosis.LevelWarning, fix,
			opName(want)+": timeout "+console.OrUnset(op.Timeout), want.Timeout.String()+" or more")
	}
	if op.OnFail == "ignore" || op.OnFail == "block" {
		fix := j.updateOpCommand(op, map[string]string{"on-fail": ""})
		if op.Own["on-fail"] == "" { // it comes from op_defaults
			fix = "crm_attribute --type op_defaults --name on-fail --delete"
		}
		j.operation("operation-on-fail", diagnosis.LevelError, fix, opName(want)+": on-fail="+op.OnFail,
			"on-fail not set: with this value, Pacemaker does nothing about a failure")
	}
}

// monitor checks one of the two monitors. intervals are those of the monitors checked before.
func (j *checker) monitor(want metadata.Action, op crm.Op, intervals map[string]bool) {
	if op.Enabled != "" && !ocf.IsTrue(op.Enabled) {
		j.Fail("monitor-disabled", "operations", "", opName(want)+" is disabled (enabled="+op.Enabled+")",
			"enabled: without it, no failure is noticed", "pcs resource manage "+shell.Word(j.Resource.Name)+
				" --monitor")
	}
	d, ok := crm.Interval(op.Interval)
	if !ok || d == 0 || d > maxMonitorInterval(want.Role) {
		j.operation("monitor-interval", diagnosis.LevelWarning,
			j.updateOpCommand(op, map[string]string{"interval": diagnosis.RecommendedOp(want).Interval}),
			opName(want)+": interval "+console.OrUnset(op.Interval), want.Interval.String()+" or less")
	}
	if intervals[d.String()] {
		j.operation("monitors-alike", diagnosis.LevelError,
			j.updateOpCommand(op, map[string]string{"interval": diagnosis.RecommendedOp(want).Interval}),
			opName(want)+": interval "+op.Interval+", as the other role's",
			"two different intervals: Pacemaker tells the monitors apart by them")
	}
	intervals[d.String()] = true
}

// options returns an operation's options by name.
func options(op crm.Op) map[string]string {
	return map[string]string{"interval": op.Interval, "timeout": op.Timeout, "role": string(op.Role)}
}

// opCommand returns the command that gives an operation exactly those options that have a value in all.
func opCommand(resource, name string, all map[string]string) string {
	text := "pcs resource update " + shell.Word(resource) + " op " + shell.Word(name)
	order := []string{"interval", "timeout", "role"}
	for _, option := range slices.Sorted(maps.Keys(all)) {
		if !slices.Contains(order, option) {
			order = append(order, option)
		}
	}
	for _, option := range order {
		if value := all[option]; value != "" {
			text += " " + shell.Word(option+"="+value)
		}
	}
	return text
}

// colocations looks for resources that are colocated with any instance instead of the primary, or that may stay behind.
func (j *checker) colocations() {
	const check = "constraints"
	role := "Promoted"
	if strings.HasPrefix(j.State.Version, "2.0.") { // its pcs knows the older name only
		role = "Master"
	}
	for _, l := range j.CIB.Colocations {
		ours := l.With == j.Resource.Clone || l.With == j.Resource.Name
		fix := fmt.Sprintf("pcs constraint delete %s; pcs constraint colocation add %s with %[4]s %[3]s "+
			"score=INFINITY, or crm configure delete %[1]s; crm configure colocation %[2]s-with-primary inf: %[2]s "+
			"%[3]s:%[4]s",
			shell.Word(l.ID), shell.Word(l.Resource), shell.Word(j.Resource.TopLevelName()), shell.Word(role))
		if l.OfSeveral {
			fix = "give the constraint " + l.ID + " the score INFINITY, and " + l.With + " the role " + role + " in it"
		}
		switch {
		case !ours || l.Score <= 0:
		case l.WithRole == "" || l.WithRole == crm.RoleStarted:
			if j.prefersStandby(l.Resource) {
				continue
			}
			j.Warn("colocated-with-any", check, "", fmt.Sprintf("%s: %s runs with any instance of %s", l.ID, l.Resource,
				l.With), "with the promoted one, unless clients are to reach standbys, too", fix)
		case l.WithRole == crm.RolePromoted && l.Score < crm.Infinity:
			j.Warn("colocated-loosely", check, "", fmt.Sprintf("%s: %s prefers to run with the primary (%d)", l.ID,
				l.Resource, l.Score), "INFINITY: with less, it may stay on a node that has become a standby", fix)
		}
	}
}

// prefersStandby reports whether a resource is colocated with the unpromoted role, as a read-only virtual IP is.
func (j *checker) prefersStandby(resource string) bool {
	return slices.ContainsFunc(j.CIB.Colocations, func(l crm.Colocation) bool {
		return l.Resource == resource && l.WithRole == crm.RoleUnpromoted && l.Score > 0 &&
			(l.With == j.Resource.Clone || l.With == j.Resource.Name)
	})
}

// orders checks the constraints that start a follower, such as a virtual IP, after the promotion and stop it after the
// demotion. A symmetrical order reverses the latter: the address goes first, and standbys that connect to it miss the
// old primary's last WAL.
func (j *checker) orders() {
	for _, follower := range j.CIB.Followers(j.Resource) {
		j.ordersOf(follower)
	}
}

func (j *checker) ordersOf(follower string) {
	// A mandatory stop is accepted, as PAF documents it. See address for what it costs.
	for _, want := range []struct{ first, then, kind string }{
		{"promote", "start", "Mandatory"}, {"demote", "stop", "Optional"},
	} {
		check, expected := "order", fmt.Sprintf("%s, then %s of %s, %s, symmetrical=false", want.first, want.then,
			follower, strings.ToLower(want.kind))
		moved := j.CIB.GroupOf(follower)
		pcs := fmt.Sprintf("pcs constraint order %s %s then %s %s symmetrical=false kind=%s", shell.Word(want.first),
			shell.Word(j.Resource.TopLevelName()), shell.Word(want.then), shell.Word(moved), shell.Word(want.kind))
		crmsh := fmt.Sprintf("crm configure order %s-then-%s-%s %[5]s: %[4]s:%[1]s %[3]s:%[2]s symmetrical=false",
			shell.Word(want.first), shell.Word(want.then), shell.Word(moved), j.Resource.TopLevelName(),
			shell.Word(want.kind))
		o, found := j.CIB.OrderOf(j.Resource, follower, want.first, want.then)
		switch {
		case !found && len(j.CIB.OrderSets) > 0:
			j.notAsked("order-sets", check, "", "order sets are not read ("+strings.Join(j.CIB.OrderSets, ", ")+
				"); wanted: "+expected, "pcs constraint config, or crm configure show")
		case !found:
			j.Fail("order-missing", check, "", "no order of "+want.first+" and "+want.then+" of "+follower, expected,
				pcs+", or "+crmsh)
		default:
			// pcs rejects a second order of the same two actions as a duplicate, so delete the old one first.
			text := fmt.Sprintf("%s: %s, then %s of %s, mandatory=%t, symmetrical=%t", o.ID, want.first, want.then,
				follower, o.Mandatory, o.Symmetrical)
			j.Verify("order-wrong", (o.Mandatory || want.kind == "Optional") && !o.Symmetrical, diagnosis.Finding{
				Check: check, Level: diagnosis.LevelError,
				Found:    text,
				Expected: expected,
				ToDo: fmt.Sprintf("pcs constraint delete %s; %s, or crm configure delete %[1]s; %[3]s",
					shell.Word(o.ID), pcs, crmsh),
			})
		}
	}
}

// address reports a virtual IP that init would complete.
func (j *checker) address() {
	if u := j.CIB.AddressesOf(j.Resource).ColocationUpdate(); len(u.Lacks) > 0 {
		j.Fail("address-not-colocated", "virtual IP", "", u.Resource+" lacks "+u.Lacks[0],
			"that constraint: without it, the address can run on a standby", "on the primary: "+initAgain)
	}
	if u := j.CIB.AddressesOf(j.Resource).UpdateOfOwn(); len(u.Lacks) > 0 {
		j.Warn("address-outdated", "virtual IP", "", u.Resource+" lacks "+strings.Join(u.Lacks, "; "),
			"what init sets: without it, the address can stay away after a fault of the network, or block a "+
				"node's shutdown",
			"on the primary: "+initAgain)
	}
}

// pools warns of a stored pool that this node cannot pause. That refuses a switchover, but hinders no failover.
func (j *checker) pools() {
	for _, f := range j.Pools {
		if f.Level == diagnosis.LevelOK {
			j.Pass(f.Check, j.Node, f.Found)
		} else {
			j.Warn("pool-not-pausable", f.Check, j.Node, f.Found, f.Expected, f.ToDo)
		}
	}
}

// initAgain returns the command that completes the resource.
const initAgain = "pgsqlms init"

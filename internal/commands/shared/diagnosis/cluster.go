package diagnosis

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"pgsqlms/internal/crm"
	"pgsqlms/internal/election"
	"pgsqlms/internal/ocf"
	"pgsqlms/internal/text/console"
	"pgsqlms/internal/text/shell"
	"pgsqlms/metadata"
)

// The codes of conditions that keep clients from writing, now or after the loss of a node.
const (
	FencingOff    Code = "fencing-off"
	NoFenceDevice Code = "no-fence-device"
	TwoPrimaries  Code = "two-primaries"
	CommitsHang   Code = "commits-hang"
)

// clusterConditions concern the cluster as a whole.
var clusterConditions = []Condition{
	{Code: "pacemaker-silent", Check: "pacemaker", Level: LevelError, Shown: InStatus | InCheck,
		Blocks:  BlocksSwitchover | BlocksRejoin | BlocksFailover,
		Meaning: "Pacemaker does not answer on this node",
		Remedy:  "`systemctl status pacemaker corosync`; if it is stopped, `pcs cluster start`",
		Find: func(d *Diagnosis) []Case {
			found := notLive(&d.Survey)
			if d.FromDisk {
				found += "; shown is this node's copy of the configuration, which may be old"
			}
			return ReportOn(d.Node, ReportIf(!d.Live(), found, "an answer on this node", pacemakerToDo(d)))
		}},
	{Code: "no-coordinator", Check: "quorum", Level: LevelError, Shown: InStatus | InCheck,
		Blocks: BlocksSwitchover | BlocksRejoin | BlocksFailover,
		Meaning: "The nodes have not yet chosen a DC (the node that makes the cluster's decisions), or the nodes do " +
			"not see each other",
		Remedy: "Wait; if this persists, check `corosync-quorumtool`",
		Find: func(d *Diagnosis) []Case {
			return ReportIf(d.Live() && d.State.DC == "",
				"no node coordinates the cluster: an election is under way, or the nodes do not see each other",
				"a coordinator", "check corosync: corosync-quorumtool")
		}},
	{Code: "no-quorum", Check: "quorum", Level: LevelError, Shown: InStatus | InCheck,
		Blocks:  BlocksSwitchover | BlocksRejoin | BlocksFailover,
		Meaning: "This node and those that it can reach are too few for a quorum, so no node is promoted",
		Remedy:  "Start the other nodes, or [go on without them](recovery.md#two-of-three-nodes-are-lost)",
		Find: func(d *Diagnosis) []Case {
			return ReportIf(awaitsQuorum(d), noQuorum(&d.Survey), "a quorum", QuorumToDo(&d.Survey))
		}},
	{Code: "no-quorum-ignored", Check: "quorum", Level: LevelError, Shown: InStatus | InCheck,
		Blocks: BlocksSwitchover | BlocksRejoin,
		Meaning: "There is no quorum, but `no-quorum-policy=ignore` is set. So the nodes that are cut off may have " +
			"a primary of their own",
		Remedy: "Bring the other nodes back. With [two nodes](two-nodes.md), set `two_node: 1` in `corosync.conf`, " +
			"and then the property `no-quorum-policy=stop`",
		Find: func(d *Diagnosis) []Case {
			lost := d.Live() && d.State.DC != "" && !d.State.Quorum
			return ReportIf(lost && d.CIB.NoQuorumPolicy() == crm.NoQuorumIgnore, noQuorum(&d.Survey),
				"a quorum: the part that is cut off may have a primary", QuorumToDo(&d.Survey))
		}},
	{Code: "quorum", Check: "quorum", Shown: InCheck, Blocks: BlocksSwitchover | BlocksRejoin,
		Find: func(d *Diagnosis) []Case {
			if !d.Live() || !d.State.Quorum || d.State.DC == "" {
				return nil
			}
			return AsExpected("quorum yes, DC " + d.State.DC)
		}},
	{Code: FencingOff, Check: "fencing", Level: LevelError, Shown: InStatus | InCheck, Blocks: BlocksSwitchover,
		Meaning: "Fencing is off, so two primaries are possible",
		Remedy:  "[Set up fencing](fencing.md)",
		Find: func(d *Diagnosis) []Case {
			property := d.CIB.FencingProperty()
			if d.CIB.Fencing() {
				return AsExpected(property + "=true")
			}
			return Report(fmt.Sprintf("fencing is off (%s=%s): no failover is safe, and two primaries are possible",
				property, d.CIB.Properties[property]),
				"on", "configure a fence device, then: "+fencingOn(d.CIB))
		}},
	{Code: NoFenceDevice, Check: FenceDevicesCheck, Level: LevelError, Shown: InStatus | InCheck,
		Blocks:  BlocksSwitchover,
		Meaning: "No fence device runs, and no watchdog can take its place",
		Remedy:  "[Set up fencing](fencing.md), or repair the device",
		Find:    workingFencing},
	{Code: "fence-device-down", Check: FenceDevicesCheck, Level: LevelWarning, Shown: InStatus | InCheck,
		Blocks:  WarnsSwitchover,
		Meaning: "A fence device does not run",
		Remedy:  "Repair it; then `pcs resource cleanup DEVICE`",
		Find: func(d *Diagnosis) []Case {
			_, down := fenceDevices(d)
			if len(down) == 0 || !d.CIB.Fencing() {
				return nil
			}
			return Report("fence devices not running: "+console.OrNone(down), "all of them running",
				"crm_resource --cleanup -r "+shell.Word(down[0]))
		}},
	{Code: "fencing-trouble", Check: "fencing", Level: LevelError, Shown: InStatus | InCheck, Blocks: BlocksSwitchover,
		Meaning: "The node's fencing is pending or has failed",
		Remedy:  "`pcs stonith history show NODE`; repair the device if it has failed",
		Find: func(d *Diagnosis) (found []Case) {
			for _, f := range d.State.Fencings {
				if f.Status != "success" && !d.FencingResolved(f) {
					text := fmt.Sprintf("its fencing (%s) is %s", f.Action, f.Status)
					if f.Status == "failed" {
						text = fmt.Sprintf("its fencing (%s) has failed", f.Action)
					}
					found = append(found,
						inBrief(text, ReportOn(f.Target,
							Report(text+"; until it succeeds, Pacemaker starts nothing elsewhere that ran there",
								"no fencing that is under way or has failed", fencingToDo(f))))...)
				}
			}
			return found
		}},
	{Code: "maintenance-mode", Check: "maintenance", Level: LevelWarning, Shown: InStatus | InCheck,
		Blocks:  BlocksSwitchover | BlocksRejoin | BlocksFailover,
		Meaning: "The cluster is in maintenance mode, so Pacemaker neither monitors nor recovers anything",
		Remedy: "After your work, make sure that each node is either online or powered off. Then run `pcs property " +
			"set maintenance-mode=false`",
		Find: func(d *Diagnosis) []Case {
			if !d.InMaintenanceMode() {
				return AsExpected("maintenance mode off")
			}
			return Report("maintenance mode is on: Pacemaker watches nothing and recovers nothing", "off",
				maintenanceToDo(d))
		}},
	{Code: "transition", Check: "transition", Level: LevelWarning, Blocks: BlocksSwitchover,
		Find: func(d *Diagnosis) []Case { return underWay(d, d.State.UnderWay("")) }},
	{Code: "transition-of-resource", Check: "transition", Level: LevelWarning, Blocks: BlocksRejoin,
		Find: func(d *Diagnosis) []Case { return underWay(d, awaitedByRejoin(d)) }},
}

// awaitedByRejoin returns the resource's pending actions, except the stop that follows a failed start on this node.
// That changes no data if no process is left.
func awaitedByRejoin(d *Diagnosis) []crm.Instance {
	refused := d.Stopped() && slices.ContainsFunc(d.State.Failures, func(f crm.Failure) bool {
		return f.Node == d.Node && f.Task == metadata.Start && f.Resource() == d.Resource.Name
	})
	return slices.DeleteFunc(d.State.UnderWay(d.Resource.Name), func(i crm.Instance) bool {
		return refused && i.Node == d.Node && i.Failed && i.Pending == crm.Stopping
	})
}

// underWay reports the pending actions of instances.
func underWay(d *Diagnosis, instances []crm.Instance) []Case {
	busy := crm.Actions(instances)
	if !d.Live() {
		return nil
	}
	if len(busy) == 0 {
		return AsExpected("none")
	}
	return Report(strings.Join(busy, ", "), "nothing under way", "crm_resource --wait")
}

// fenceDevices returns the running fence devices, each with its node, and those that do not run. The watchdog is
// not among them: it works without a resource, and its resource fences nothing without stonith-watchdog-timeout.
func fenceDevices(d *Diagnosis) (up, down []string) {
	for _, i := range d.State.Instances {
		switch {
		case !strings.HasPrefix(i.Agent, "stonith:"), i.Agent == "stonith:"+crm.WatchdogAgent,
			i.Agent == "stonith:"+crm.LeaseAgent:
		case (i.Role == crm.RoleStarted || i.Pending == crm.Starting) && !i.Failed:
			// as when it moves away from a lost node
			up = append(up, i.Resource+" on "+i.Node)
		default:
			down = append(down, i.Resource)
		}
	}
	return up, down
}

// fencingToDo returns the remedy for a fencing that is pending, or has failed and still matters.
func fencingToDo(f crm.Fencing) string {
	if f.Status == "failed" {
		return "repair the fence device; once the node is fenced or back: pcs stonith history cleanup " +
			shell.Word(f.Target)
	}
	return fencingHistory(f.Target)
}

// primaryConditions concern which node is the primary, and what keeps all nodes from being promoted.
var primaryConditions = []Condition{
	{Code: TwoPrimaries, Check: "primary", Level: LevelError, Shown: InStatus, Blocks: BlocksSwitchover,
		Meaning: "More than one node runs a primary",
		Remedy:  "Keep clients away, and see [Two primaries](troubleshooting.md#two-primaries)",
		Find: func(d *Diagnosis) []Case {
			return ReportIf(len(d.primaries) > 1,
				console.And(d.primaries)+" run primaries: whatever commits on one is not on the other",
				"one primary", twoPrimariesToDo(d))
		}},
	{Code: NoPrimary, Check: "primary", Level: LevelError, Shown: InStatus, Blocks: BlocksSwitchover,
		Meaning: "No node is promoted, so no client can write",
		Remedy:  "`pgsqlms explain`",
		Find: func(d *Diagnosis) []Case {
			return inBrief("no client can write", ReportIf(d.Live() && d.Primary == "" && !d.IsStandbySite(),
				whyNobodyWrites(d), "one promoted node", noPrimaryToDo(d)))
		}},
	{Code: "primary-unplaced", Level: LevelWarning, Shown: InStatus,
		Meaning: "A primary answers, but Pacemaker does not answer here, so it is not known on which node that " +
			"primary runs",
		Remedy: "`pgsqlms status` on another node",
		Find: func(d *Diagnosis) []Case {
			return ReportIf(!d.Live() && d.Primary == "" && d.upstream != nil,
				"a primary answers at the address in primary_conninfo; on which node it runs cannot be determined "+
					"from here", "", "")
		}},
	{Code: "primary-unknown", Level: LevelUnknown, Shown: InStatus,
		Meaning: "Neither Pacemaker nor a primary answers here",
		Remedy:  "`pgsqlms status` on another node",
		Find: func(d *Diagnosis) []Case {
			return ReportIf(!d.Live() && d.Primary == "" && d.upstream == nil, "which node is the primary", "",
				"pgsqlms status, on another node")
		}},
	{Code: "not-promotable", Check: "promotable", Level: LevelError, Shown: InStatus,
		Blocks:  BlocksSwitchover | BlocksRejoin | BlocksFailover,
		Meaning: "The resource is not a promotable clone",
		Remedy:  "[Configure it as one](manual-setup.md)",
		Find: func(d *Diagnosis) []Case {
			if d.Resource.Promotable() {
				return AsExpected(d.Resource.Name + " in " + d.Resource.Clone)
			}
			return Report("the resource is no promotable clone", "a promotable clone", ManualSetup+", step 5")
		}},
	{Code: "target-role", Level: LevelError, Shown: InStatus, Blocks: BlocksFailover,
		Meaning: "The resource's `target-role` forbids a promotion",
		Remedy:  "Remove that meta attribute. Only after a restore or an upgrade, run `pgsqlms adopt` instead",
		Find: func(d *Diagnosis) []Case {
			state, forbids := map[crm.Role]string{
				crm.RoleStopped: "is disabled", crm.RoleUnpromoted: "may not be promoted",
			}[d.TargetRole()]
			return ReportIf(unpromoted(d) && forbids,
				"the resource "+state+": its target-role is "+d.Resource.Meta["target-role"], "",
				enableToDo(d, d.Resource.UnsetCommand("target-role")))
		}},
	{Code: "all-stopped", Level: LevelError, Shown: InStatus, Blocks: BlocksFailover,
		Meaning: "The property `stop-all-resources` is true",
		Remedy:  "`pcs property set stop-all-resources=false`",
		Find: func(d *Diagnosis) []Case {
			return ReportIf(unpromoted(d) && ocf.IsTrue(d.CIB.Properties["stop-all-resources"]),
				"the cluster is told to stop all resources (stop-all-resources)",
				"", SetProperty("stop-all-resources", "false"))
		}},
	{Code: "resource-unmanaged", Level: LevelError, Shown: InStatus, Blocks: BlocksFailover,
		Meaning: "The resource is unmanaged, so Pacemaker does not act on it, and no node is promoted",
		Remedy:  "Remove the meta attribute `is-managed`",
		Find: func(d *Diagnosis) []Case {
			managed, set := d.Resource.Meta["is-managed"]
			return ReportIf(unpromoted(d) && set && !ocf.IsTrue(managed),
				"the resource is unmanaged (is-managed="+managed+"): Pacemaker does nothing with it",
				"", manageInstances(d.Resource))
		}},
	{Code: CommitsHang, Level: LevelError, Shown: InStatus,
		Meaning: "Commits hang, because too few synchronous standbys are connected, or the connected ones do not " +
			"answer",
		Remedy: "Bring a standby back, repair the network to it, or see [Commits " +
			"hang](troubleshooting.md#commits-hang)",
		Find: func(d *Diagnosis) []Case { return ReportOn(d.Primary, hangingCommits(d)) }},
}

// unpromoted reports whether Pacemaker answers and has promoted no node.
func unpromoted(d *Diagnosis) bool { return d.Live() && d.PromotedNode() == "" }

// whyNobodyWrites explains a cluster without a primary: no node is promoted, or the promoted one is lost or failed in
// its promotion.
func whyNobodyWrites(d *Diagnosis) string {
	text := "no node is promoted: no client can write"
	for _, name := range d.State.Promoted(d.Resource.Name) {
		if node, _ := d.State.Node(name); node.Unclean {
			text = name + ", which was promoted, is lost and not fenced: until it is fenced, no other node is " +
				"promoted, and no client can write here"
			if !d.CIB.Fencing() {
				text = name + ", which was promoted, is lost: no client can write here"
			}
		}
	}
	return text
}

// twoPrimariesToDo returns the remedy for several primaries. A person must decide whose commits count, unless Pacemaker
// and the cluster's record name the same node.
func twoPrimariesToDo(d *Diagnosis) string {
	promoted := d.State.Promoted(d.Resource.Name)
	if d.InMaintenanceMode() || d.RecordErr != nil || len(promoted) != 1 || d.Record.Node != promoted[0] ||
		!slices.Contains(d.primaries, promoted[0]) {
		return "keep clients away; compare pgsqlms history on these nodes; stop none of them before you know which " +
			"commits to keep"
	}
	others := console.And(
		slices.DeleteFunc(slices.Clone(d.primaries), func(name string) bool { return name == promoted[0] }))
	return fmt.Sprintf(
		"%s is the cluster's primary; save what was committed on %s, which Pacemaker stops; then pgsqlms rejoin there",
		promoted[0], others)
}

// hangingCommits reports commits that wait for standbys which are not connected, still catch up, or acknowledge
// nothing.
func hangingCommits(d *Diagnosis) []Case {
	if d.NoInstance {
		return hangingByRecord(d)
	}
	if d.upstream == nil || d.upstream.UnprivilegedRole != "" || d.Primary == "" {
		return nil
	}
	connected, gone, catchUp := listedStandbys(d)
	rule, err := election.RuleFor(d.upstream.SynchronousStandbyNames, d.Primary, d.NodeNames(), connected)
	if err != nil {
		return nil
	}
	if len(connected) >= rule.Need {
		return stalledCommits(d, connected, rule.Need)
	}
	text := fmt.Sprintf("commits hang: they wait for %d of %s, and %d of these are connected", rule.Need,
		strings.Join(rule.Of, ", "), len(connected)+len(catchUp))
	todo := "bring standbys back"
	if len(catchUp) > 0 {
		text += ", but " + console.And(catchUp) + " must catch up first"
	}
	if len(connected)+len(catchUp) >= rule.Need {
		todo = waitFor(catchUp)
	}
	if len(gone) > 0 {
		text += "; the connections of " + strings.Join(gone, ", ") + " are dead, and end after wal_sender_timeout"
	}
	return Report(text, "", hangingRemedy(d, todo))
}

// stalledCommits reports the commits that PostgreSQL shows as waiting, although enough standbys are connected. A
// connection whose packets are dropped stays in pg_stat_replication until wal_sender_timeout.
func stalledCommits(d *Diagnosis, connected []string, need int) []Case {
	stall, err := d.Stall.Get()
	silent := slices.DeleteFunc(slices.Clone(connected), func(name string) bool {
		return !slices.Contains(stall.Standbys, name)
	})
	if err != nil || len(connected)-len(silent) >= need {
		return nil
	}
	names := strings.Join(silent, ", ")
	return Report(fmt.Sprintf(
		"commits hang: PostgreSQL shows %s as waiting, and gets no acknowledgement over the connections of %s",
		console.Plural(stall.Commits, "commit"), names), "",
		hangingRemedy(d, "check the network and the firewall between "+d.Primary+" and "+names+", and the disks there"))
}

// listedStandbys sorts the primary's connections from standbys that commits may wait for: those that can acknowledge,
// those of nodes that are gone, and those that still catch up.
func listedStandbys(d *Diagnosis) (connected, gone, catchUp []string) {
	for _, row := range d.upstream.Standbys {
		switch {
		case row.SyncState == "potential" && row.State == "catchup" && !d.IsGone(row.ApplicationName):
			catchUp = append(catchUp, row.ApplicationName)
		case row.SyncState != "sync" && row.SyncState != "quorum":
		case d.IsGone(row.ApplicationName):
			gone = append(gone, row.ApplicationName)
		default:
			connected = append(connected, row.ApplicationName)
		}
	}
	return connected, gone, catchUp
}

// waitFor is the remedy where standbys only need time.
func waitFor(standbys []string) string {
	return "wait for " + console.And(standbys) + " to catch up"
}

// aloneRemedy says what ends the time of the record's primary without a synchronous standby.
func aloneRemedy(d *Diagnosis, record election.Record) string {
	if d.Primary == "" {
		return "bring " + record.Node + " back: a promotion without it would lose those commits"
	}
	for _, v := range d.Nodes {
		replays := v.hasAnswered() && !v.report.ReplayPaused && !v.IsDiverged() && v.ToReplayBytes != nil &&
			*v.ToReplayBytes >= muchToReplay
		if (v.State == StateStreaming || v.State == StateCatchingUp || replays) && !v.Description.NoSync &&
			v.Description.DelaySeconds == 0 {
			return waitFor([]string{v.Name})
		}
	}
	return "bring a standby back"
}

// hangingRemedy says how to end the wait of commits for standbys. first is the way that keeps them synchronous.
func hangingRemedy(d *Diagnosis, first string) string {
	todo := first + ", or let the primary wait for fewer (synchronous_standby_names, then reload)"
	switch d.Sync() {
	case metadata.SyncStrict:
		todo = first + "; or let the primary run without a synchronous standby, until you undo this: " +
			SetParameter(d.Resource, metadata.Sync, metadata.SyncPrefer)
		if running := slices.DeleteFunc(d.State.NotStopped(d.Resource.Name), d.isPrimaryOrGone); len(running) > 0 {
			todo += "; then " + shell.Line(append([]string{"pcs", "node", "standby"}, running...)...)
		}
	case metadata.SyncPrefer:
		todo = first + "; or let the primary run without a synchronous standby: put their nodes into standby mode, " +
			"and see that lost ones are fenced"
		if d.State.IsMinority() { // the agent does not let its primary go on alone
			todo = first + "; or see " + LostMajority
		}
	}
	if _, at := d.LastPromotion(); d.Taken.Sub(at) < startTime {
		todo = "wait some seconds: the standbys connect to the new primary"
	}
	return todo
}

func (d *Diagnosis) isPrimaryOrGone(node string) bool { return node == d.Primary || d.IsGone(node) }

// awaitsQuorum reports whether Pacemaker lacks a quorum that it needs to promote, and to fence a lost node.
func awaitsQuorum(d *Diagnosis) bool {
	return d.Live() && d.State.DC != "" && !d.State.Quorum && d.CIB.NoQuorumPolicy() != crm.NoQuorumIgnore
}

// The last resort for an election that waits.
const (
	CanBeForced  = "if the awaited nodes are lost for good, a promotion can be forced; that may lose commits"
	ForceCommand = "pgsqlms failover"
)

// pastConditions concern Pacemaker's failure history and the cluster's record.
var pastConditions = []Condition{
	{Code: FailedActions, Check: "failed actions", Level: LevelError, Shown: InStatus, Blocks: BlocksSwitchover,
		Meaning: "Pacemaker remembers failed actions",
		Remedy:  "Repair the cause" + thenClear,
		Find:    failedActions},
	{Code: "promotion-waited", Level: LevelWarning, Shown: InStatus,
		Meaning: "A promotion had to wait for votes. There is a primary by now, but Pacemaker still counts that " +
			"wait as a failure, towards `migration-threshold`",
		Remedy: "[Clear the failures](recovery.md#clear-failures)",
		OfNode: func(d *Diagnosis, v *Node) []Case {
			return ReportIf(slices.ContainsFunc(d.failuresOf(v.Name), d.isEndedWait),
				"its promotion had to wait for votes, which Pacemaker still counts as a failure", "",
				Cleanup(d.Resource.Name, v.Name))
		}},
	{Code: "can-be-forced", Level: LevelWarning, Shown: InStatus,
		Meaning: "A promotion is waiting for missing nodes. You can force it, but that may lose commits",
		Remedy:  "Only if the awaited nodes are lost for good, [force it](recovery.md#force-a-promotion)",
		Find: func(d *Diagnosis) []Case {
			return ReportIf((d.Has(ElectionWaits) || d.Has(NoneWithinLimit)) && !d.NoneMayBePrimary(), CanBeForced, "",
				ForceCommand)
		}},
	{Code: "no-record", Level: LevelWarning, Shown: InStatus,
		Meaning: "The cluster has no promotion record yet",
		Remedy:  "Wait for the primary's monitor",
		Find: func(d *Diagnosis) []Case {
			return ReportIf(!d.HasRecord() && d.Primary != "",
				"the cluster has no promotion record yet: the first monitor of a primary writes it", "", "")
		}},
	{Code: "record-unreadable", Level: LevelError, Shown: InStatus,
		Meaning: "The promotion record in the CIB cannot be parsed",
		Remedy:  "`pgsqlms history` shows what this node knows",
		Find: func(d *Diagnosis) []Case {
			if d.HasRecord() && d.RecordErr != nil {
				return Report(d.RecordErr.Error(), "", "pgsqlms history, which tells what this node knows itself")
			}
			return nil
		}},
	{Code: "primary-alone", Check: "synchronous", Level: LevelWarning, Shown: InStatus | InCheck,
		Meaning: "The primary has acknowledged commits without a synchronous standby, so no other node can be " +
			"promoted",
		Remedy: "Bring a standby back, or wait for it to catch up; if the primary is down, bring the primary's " +
			"node back",
		Find: func(d *Diagnosis) []Case {
			record := d.Record
			if d.RecordErr != nil || !record.Alone() {
				return nil
			}
			text := "it has acknowledged commits without a synchronous standby"
			if record.AloneSince != 0 {
				text += " since " + console.Time(time.Unix(int64(record.AloneSince), 0))
			}
			return ReportOn(record.Node, Report(text+": until a standby has caught up, no other node can be promoted",
				"a standby that acknowledges commits",
				aloneRemedy(d, record)))
		}},
	{Code: "promotion-unfinished", Level: LevelWarning, Shown: InStatus,
		Meaning: "A promotion has begun, and the promotion record does not show its result yet",
		Remedy:  "If this persists, `pgsqlms explain`",
		Find: func(d *Diagnosis) (found []Case) {
			for _, next := range d.Record.Next {
				found = append(found,
					ReportOn(next.Rule.Primary,
						Report(
							fmt.Sprintf("its promotion at %s has begun, and the promotion record does not say yet "+
								"how it ended", next.At.LSN), "", ""))...)
			}
			return found
		}},
}

// failedActions reports the failures that Pacemaker remembers.
func failedActions(d *Diagnosis) []Case {
	var all, cleanups []string
	for _, f := range slices.DeleteFunc(slices.Clone(d.State.Failures), d.isEndedWait) {
		all = append(all, f.Operation+" on "+f.Node)
		if command := Cleanup(f.Resource(), f.Node); !d.expiresSoon(f) && !slices.Contains(cleanups, command) {
			cleanups = append(cleanups, command)
		}
	}
	todo := "repair the cause, then " + strings.Join(cleanups, "; ")
	switch {
	case !d.Live():
		return nil
	case len(all) == 0:
		return AsExpected("none")
	case len(cleanups) == 0:
		todo = "wait: what has failed runs again, and Pacemaker forgets the failure within a minute"
	}
	return Report(fmt.Sprintf("Pacemaker remembers %s: %s", console.Plural(len(all), "failed action"),
		strings.Join(all, ", ")), "none", todo)
}

// expiresSoon reports whether a resource runs again where it has failed, and its failure-timeout ends within a minute.
func (d *Diagnosis) expiresSoon(f crm.Failure) bool {
	timeout := d.CIB.FailureTimeout(f.Resource())
	i, runs := d.State.On(f.Resource(), f.Node)
	return timeout > 0 && f.At.Add(timeout).Sub(d.Taken).Abs() <= time.Minute && runs && !i.Failed &&
		i.Role != crm.RoleStopped
}

// isEndedWait reports whether a failure is only a promotion that waited for an election, which has a winner by now.
func (d *Diagnosis) isEndedWait(f crm.Failure) bool {
	return f.Task == metadata.Promote && f.Resource() == d.Resource.Name && d.PromotedNode() != "" &&
		election.IsAwaitedPromotion(f.Reason)
}

// constraintConditions concern the administrator's constraints, and safeguards that were switched off.
var constraintConditions = []Condition{
	{Code: "constraint", Check: "constraints", Level: LevelWarning, Shown: InStatus | InCheck,
		Meaning: "A constraint restricts where PostgreSQL or the primary may run. It is a ban, or was left behind " +
			"by a manual move such as `crm_resource --move`",
		Remedy: "`pgsqlms status` says whether and how to remove it",
		Find:   func(d *Diagnosis) []Case { return constraints(d, true) }},
	{Code: "mild-constraint", Check: "constraints", Level: LevelWarning, Shown: InStatus,
		Meaning: "A location constraint makes Pacemaker avoid a node, but is not an outright ban",
		Remedy:  "Unless it is intended, remove it as `pgsqlms status` says",
		Find:    func(d *Diagnosis) []Case { return constraints(d, false) }},
	{Code: DrawsPrimary, Level: LevelWarning, // the role's own constraints are shown with the last role change
		Meaning: "A constraint ties a colocated resource, such as the virtual IP, to the node. So Pacemaker moves " +
			"the primary to that node whenever it can",
		Remedy: "Unless you intend that, remove the constraint as `pgsqlms explain` says",
		Find: func(d *Diagnosis) (found []Case) {
			for _, l := range d.FollowerConstraints() {
				if name, of := NameOf(&d.Survey, l); l.Score >= crm.Infinity {
					found = append(found,
						ReportOn(l.Node, Report("constraint "+name+" "+ConstraintText(l)+
							": the primary moves to that node whenever it can run there", "", Removal(l, of)))...)
				}
			}
			return found
		}},
	{Code: "guard-off", Check: "synchronous", Level: LevelWarning, Shown: InStatus | InCheck | InAlerts,
		Meaning: "`sync_guard` is off, so the next primary may lack acknowledged commits",
		Remedy:  "`pcs resource update RESOURCE sync_guard=true`",
		Find: func(d *Diagnosis) []Case {
			value, off := d.GuardOff()
			found := ReportIf(off,
				metadata.SyncGuard+"="+value+": the next primary may lack commits that were acknowledged", "true",
				SetParameter(d.Resource, metadata.SyncGuard, "true"))
			for _, c := range d.Details.Checkups {
				if off && c.Err == nil && c.Settings["synchronous_standby_names"] != "" {
					found[0].Level = LevelError
				}
			}
			return found
		}},
}

// DrawsPrimary is the code of a constraint on a colocated resource that pulls the primary to a node.
const DrawsPrimary Code = "draws-primary"

// constraints reports the constraints that keep the resource, or one colocated with it, off a node, and those that
// crm_resource --move and --ban have left. With strong it reports the latter and those that no score outweighs; without
// it, the rest.
func constraints(d *Diagnosis, strong bool) (found []Case) {
	for _, l := range d.AllConstraints() {
		if !IsBanOrMove(l) || strong != (crm.IsMove(l.ID) || l.Score <= -crm.Infinity && (!l.Rule || d.Live())) ||
			isDescribed(d, l) {
			continue
		}
		name, of := NameOf(&d.Survey, l)
		expected := "no ban, unless you want it"
		if crm.IsMove(l.ID) {
			expected = "none left behind by crm_resource --move or --ban"
		}
		one := ReportOn(l.Node, Report("constraint "+name+" "+ConstraintText(l), expected, Removal(l, of)))[0]
		if crm.IsJoinBan(l.ID) {
			one.ToDo = cmp.Or(undoRemoval(d, l.Node), oldDataBanToDo(d, l.Node), one.ToDo)
		}
		one.ToDo = cmp.Or(awaitSwitchover(d, l), one.ToDo)
		if of.Name == d.Resource.Name {
			one.Blocks = blockedBy(d, l)
		} else if slices.Contains(d.bansOfAllAddresses(l.Node), l.ID) {
			one.Blocks = BlocksClients
		}
		one.virtualIP = d.ifVirtualIP(of.Name)
		found = append(found, one)
	}
	if strong && len(found) == 0 {
		return AsExpected("none left behind by crm_resource --move or --ban")
	}
	return found
}

// IsBanOrMove reports whether a constraint that is in effect has a notice, or is part of a node's description.
func IsBanOrMove(l crm.Location) bool { return l.Score < 0 || crm.IsMove(l.ID) }

// blockedBy returns what a constraint on the resource itself blocks.
func blockedBy(d *Diagnosis, l crm.Location) (b Blocks) {
	score, _ := d.CIB.Score(l.Node, d.Resource.Name)
	if crm.IsMove(l.ID) { // a new move would replace it
		b |= BlocksSwitchover
	}
	if l.Score < 0 && l.Role != crm.RoleUnpromoted && (l.Score <= -crm.Infinity || score+l.Score < 0) {
		b |= BlocksPromotion
	}
	if l.Score <= -crm.Infinity && l.Role != crm.RolePromoted && !crm.IsRejoin(l.ID) {
		b |= BlocksRejoin
	}
	return b
}

package diagnosis

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"pgsqlms/internal/commands/shared/survey"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/election"
	"pgsqlms/internal/ocf"
	"pgsqlms/internal/pg/datadir"
	"pgsqlms/internal/pg/query"
	"pgsqlms/internal/sys/maybe"
	"pgsqlms/internal/text/console"
	"pgsqlms/internal/text/shell"
	"pgsqlms/metadata"
)

// instanceConditions concern the instance on a node. The status that its agent publishes takes precedence over what can
// be observed.
var instanceConditions = []Condition{
	{Code: Diverged, Level: LevelError, Shown: InStatus, Blocks: BlocksPromotion,
		Meaning: "The node has WAL that the primary lacks, and cannot follow it",
		Remedy: "[Rejoin it](recovery.md#rejoin-a-diverged-node), unless `commits-at-risk` or `diverged-unknown` " +
			"is also shown. If there is no primary, run `pgsqlms explain`",
		OfNode: diverged},
	{Code: CommitsAtRisk, Level: LevelError, Shown: InStatus,
		Meaning: "A diverged node may hold acknowledged commits that the primary lacks",
		Remedy: "[Save its rows](troubleshooting.md#a-diverged-node-may-hold-acknowledged-commits) before you " +
			"rejoin it",
		OfNode: commitsAtRisk},
	{Code: ElectionWaits, Level: LevelError, Shown: InStatus, Blocks: BlocksPromotion | BlocksFailover,
		Meaning: "A promotion could lose commits, so it waits for another node's vote or WAL",
		Remedy: "Bring back the node that `pgsqlms explain` names, with its data. If a standby fails to fetch WAL " +
			"from another standby, allow the standbys to connect to each other",
		OfNode: electionWaits},
	{Code: NoneWithinLimit, Level: LevelError, Shown: InStatus, Blocks: BlocksPromotion | BlocksFailover,
		Meaning: "No node is promoted, because commits may be missing: when the primary was lost, each standby that " +
			"may be promoted did not stream, or lagged by more than `maxlag`",
		Remedy: "Bring the old primary back, with its data",
		OfNode: func(d *Diagnosis, v *Node) []Case {
			if !unpromoted(d) { // the node's next monitor removes that status
				return nil
			}
			return v.statusOf(election.StatusNoneWithinLimit, "", "bring the old primary back, with the data it had")
		}},
	{Code: UnderRepair, Level: LevelWarning, Shown: InStatus | InTitle, Blocks: BlocksPromotion,
		Meaning: "An automatic repair of the node is running",
		Remedy:  "Wait",
		OfNode: func(_ *Diagnosis, v *Node) []Case {
			return v.statusOf(election.StatusRepair, "", "wait; its log says how far it is")
		}},
	// only that node can tell whether the rejoin still runs
	{Code: "rejoin-unfinished", Level: LevelError, Shown: InStatus,
		Meaning: "A rejoin is running or was interrupted, and keeps PostgreSQL stopped",
		Remedy: "Run `pgsqlms rejoin` on that node. The command finishes an interrupted rejoin, and does not " +
			"disturb a running one",
		OfNode: func(d *Diagnosis, v *Node) []Case {
			return ReportIf(d.CIB.HasRejoin(d.Resource.Clone, v.Name),
				"a repair of its data is under way, or was interrupted: until it is finished, PostgreSQL is kept "+
					"from running there",
				"", "pgsqlms rejoin, on "+v.Name+": it finishes an interrupted repair, and leaves a running one alone")
		}},
	{Code: "not-joined", Level: LevelWarning, Shown: InStatus, Blocks: BlocksPromotion,
		Meaning: "The node has not joined, or still lacks the new data after `pgsqlms adopt`",
		Remedy: "Run `pgsqlms join` there, unless it is a quorum-only node. After `adopt`, wait until the node is " +
			"re-cloned automatically. If it has kept its old data, save what you need, and then delete that data " +
			"with `pgsqlms join --discard-data`",
		OfNode: func(d *Diagnosis, v *Node) []Case {
			if d.CIB.HasOldData(d.Resource.Clone, v.Name) {
				return oldData(d, v)
			}
			awaits := d.HasNotJoined(v.Name) || d.CIB.HasJoinBan(d.Resource.Clone, v.Name)
			return ReportIf(awaits, "it has not joined, and runs no PostgreSQL of this cluster", "",
				"pgsqlms join, on "+v.Name+"; or, if it is only there for the quorum: "+KeepOff(d.Resource, v.Name))
		}},
	{Code: StorageHangs, Level: LevelError, Shown: InStatus, Blocks: BlocksPromotion | BlocksMoveFrom,
		Meaning: "The node's storage does not answer",
		Remedy:  "Read the kernel's log, and repair the storage",
		OfNode:  func(_ *Diagnosis, v *Node) []Case { return v.statusOf(election.StatusStorageHangs, "", "") }},
	{Code: "standby-closed", Check: "target", Level: LevelWarning, Shown: InStatus | InTitle, Blocks: BlocksMoveTo,
		Meaning: "The standby accepts no connections until a transaction on the primary ends",
		Remedy:  "Wait, or end that transaction",
		OfNode: func(_ *Diagnosis, v *Node) []Case {
			return v.statusOf(election.StatusClosed, "the standby ",
				"wait, or end that transaction; a failover can promote this standby meanwhile")
		}},
	{Code: "standby-inconsistent", Level: LevelError, Shown: InStatus, Blocks: BlocksPromotion,
		Meaning: "The standby needs WAL from a primary to become consistent",
		Remedy:  "Wait until there is a primary",
		OfNode: func(_ *Diagnosis, v *Node) []Case {
			return v.statusOf(election.StatusInconsistent, "the standby ",
				"wait; it streams that WAL as soon as there is a primary")
		}},
	{Code: standbyCrashed, Level: LevelError, Shown: InStatus, Blocks: BlocksPromotion,
		Meaning: "The replay on a standby has ended with an error",
		Remedy: "Repair the cause that `pgsqlms status` quotes; then [clear the " +
			"failures](recovery.md#clear-failures)",
		OfNode: crashedStandby},
	{Code: AgentStatus, Level: LevelError, Shown: InStatus, Blocks: BlocksPromotion,
		Meaning: "The node's agent reports a problem that has no code of its own, such as the reason why its " +
			"standby does not stream",
		Remedy: "Follow the text in `pgsqlms status`, and read PostgreSQL's log",
		OfNode: otherStatus},
	{Code: "stopped", Level: LevelError, Shown: InStatus, Blocks: BlocksPromotion,
		Meaning: "PostgreSQL does not run on the node, although it should",
		Remedy:  "Repair the cause that `pgsqlms status` names" + thenClear,
		OfNode:  stopped},
	{Code: "stopped-in-maintenance", Level: LevelWarning, Shown: InStatus, Blocks: BlocksPromotion,
		Meaning: "PostgreSQL is stopped, and Pacemaker starts nothing in maintenance mode",
		Remedy:  "After your work, end maintenance mode",
		OfNode: func(d *Diagnosis, v *Node) []Case {
			return ReportIf(v.withoutStatus() && v.State == StateStopped && !d.MeantToStop(v) &&
				d.InMaintenanceMode() && !d.hasFailed(v.Name),
				"PostgreSQL does not run there, and under maintenance mode Pacemaker does not start it", "", "")
		}},
	{Code: "not-started", Level: LevelWarning, Blocks: BlocksPromotion,
		Meaning: "Pacemaker does not run PostgreSQL on the node",
		Remedy:  "`pgsqlms status` on that node",
		OfNode: func(d *Diagnosis, v *Node) []Case {
			return ReportIf(d.Live() && v.withoutStatus() && !v.runs && !v.member.Standby && !v.Description.OnlyVotes &&
				(v.State != StateStopped || d.MeantToStop(v)),
				"Pacemaker says that PostgreSQL does not run there", "", "pgsqlms status, on "+v.Name)
		}},
	{Code: "crashed", Level: LevelError, Shown: InStatus, Blocks: BlocksPromotion,
		Meaning: "PostgreSQL does not run, and was not shut down",
		Remedy:  "Read its log. Pacemaker recovers an instance that it monitors",
		OfNode: func(d *Diagnosis, v *Node) []Case {
			found := ReportIf(v.withoutStatus() && v.State == StateCrashed,
				fmt.Sprintf("PostgreSQL does not run and was not shut down: pg_control says %q", d.Control.State), "",
				recoveryToDo(d, v))
			if f, _ := d.tellingFailure(v.Name); len(found) > 0 && f.Task == metadata.Start {
				return failedToRun(d, f)
			}
			return found
		}},
	{Code: "just-started", Level: LevelWarning, Shown: InStatus | InTitle,
		Meaning: "The standby was started less than 10 s ago, and does not stream yet",
		Remedy:  "Wait",
		OfNode: func(d *Diagnosis, v *Node) []Case {
			age, young := startedAgo(d, v)
			return ReportIf(v.withoutStatus() && v.State == StateNotStreaming && young && !v.AwaitsDelay,
				fmt.Sprintf("the standby was started %.0f s ago, and does not stream yet", age.Seconds()), "", "")
		}},
	{Code: "nobody-to-stream-from", Level: LevelWarning, Shown: InStatus,
		Meaning: "The standby does not stream, because there is no primary",
		Remedy:  "`pgsqlms explain`",
		OfNode: func(d *Diagnosis, v *Node) []Case {
			return ReportIf(doesNotStream(d, v) && lacksPrimary(d), "the standby does not stream: there is no primary",
				"", "")
		}},
	{Code: "receiver-hangs", Level: LevelError, Shown: InStatus,
		Meaning: "The standby's WAL receiver hangs, or its connection is dead",
		Remedy:  "Check the network and the process `walreceiver`",
		OfNode: func(d *Diagnosis, v *Node) []Case {
			if !doesNotStream(d, v) || lacksPrimary(d) || v.report == nil || !receiverHangs(v.report) {
				return nil
			}
			return Report(fmt.Sprintf("the standby does not stream: its WAL receiver got nothing from %s for %s, so "+
				"it hangs or its connection is dead",
				v.report.Receiver.Host, console.Duration(*v.report.Receiver.Silent)), "",
				"check the process \"walreceiver\" on "+v.Name+
					" and the network between; PostgreSQL starts another one when that one ends")
		}},
	{Code: "not-streaming", Level: LevelError, Shown: InStatus,
		Meaning: "The standby does not stream from the primary",
		Remedy:  "See [A standby does not stream](troubleshooting.md#a-standby-does-not-stream)",
		OfNode: func(d *Diagnosis, v *Node) []Case {
			switch {
			case !doesNotStream(d, v) || lacksPrimary(d) || v.report != nil && receiverHangs(v.report):
				return nil
			case v.report != nil && d.streamsUnseen(v):
				return Report("the standby has a connection to "+v.report.Receiver.Host+", which "+d.Primary+
					" does not show: it is left from an earlier primary, very new, or under another name", "",
					"pgsqlms status again; if it stays, check host and application_name in primary_conninfo on "+v.Name)
			}
			return Report("the standby does not stream", "", "read PostgreSQL's log on "+v.Name)
		}},
	{Code: "follows-another", Level: LevelError, Shown: InStatus,
		Meaning: "The standby streams from a server outside the cluster",
		Remedy:  "If this persists, correct `host` in `primary_conninfo`",
		OfNode: func(d *Diagnosis, v *Node) []Case {
			if !v.withoutStatus() || v.State != StateFollowsAnother {
				return nil
			}
			r, text := v.report.Receiver, ""
			if r.Timeline != d.upstream.End.Timeline {
				text = fmt.Sprintf(", on timeline %s where %s is on %s", r.Timeline, d.Primary, d.upstream.End.Timeline)
			}
			return Report(
				fmt.Sprintf("it streams from %s port %s%s, a server outside this cluster: %s has no connection from it",
					r.Host, r.Port, text, d.Primary), "",
				"pgsqlms status again, since the two nodes were asked one after the other; if it stays, correct host "+
					"in primary_conninfo on "+v.Name)
		}},
	{Code: "catching-up", Level: LevelWarning, Shown: InStatus | InTitle,
		Meaning: "The standby is fetching the WAL that it has missed",
		Remedy:  "Wait",
		OfNode: func(_ *Diagnosis, v *Node) []Case {
			return ReportIf(v.withoutStatus() && v.State == StateCatchingUp,
				"the standby catches up with what it has missed", "", "")
		}},
	{Code: "silent", Level: LevelError, Shown: InStatus, Blocks: BlocksPromotion,
		Meaning: "Another node's PostgreSQL does not answer, although Pacemaker says that it runs",
		Remedy:  "`pgsqlms status` on that node; check the network",
		OfNode: func(d *Diagnosis, v *Node) []Case {
			return ReportIf(v.withoutStatus() && v.State == StateSilent && !v.Here,
				fmt.Sprintf("its instance does not answer, though Pacemaker says that it runs: it has just died, or "+
					"cannot be reached from here (%v)", console.FirstLine(d.Others[v.Name].Err)),
				"", "pgsqlms status, on "+v.Name)
		}},
	{Code: "starting", Level: LevelWarning, Blocks: BlocksPromotion,
		Meaning: "The instance is starting",
		Remedy:  "Wait",
		OfNode: func(_ *Diagnosis, v *Node) []Case {
			return ReportIf(v.present && v.State == StateStarting && !election.StatusCodeOf(v.status).IsClosed(),
				"its instance is starting", "", "wait: crm_resource --wait")
		}},
	{Code: "instance-unknown", Check: ParametersCheck, Level: LevelError, Shown: InStatus | InCheck,
		Blocks: BlocksSwitchover | BlocksPromotion,
		Meaning: "The resource's parameters do not lead to this node's instance, so nothing is known about the " +
			"instance",
		Remedy: "Correct the parameter that `pgsqlms status` names",
		OfNode: unopened},
	{Code: "silent-here", Level: LevelError, Shown: InStatus | InTitle,
		Meaning: "This node's PostgreSQL does not answer",
		Remedy:  "If it is starting, wait. Otherwise read its log",
		OfNode: func(d *Diagnosis, v *Node) []Case {
			if !v.present || !v.Here || maybe.Failure(d.Local.Err) == nil || d.isUnopened() ||
				v.State == StateStopped || v.State == stateDiverged {
				return nil
			}
			if query.IsStartingUp(d.Local.Err) && election.StatusCodeOf(v.status).IsClosed() {
				return nil
			}
			found := Report("PostgreSQL: "+console.FirstLine(d.Local.Err), "", recoveryToDo(d, v))
			switch {
			case v.State == StateSilent:
				found[0].Blocks = BlocksPromotion
			case v.State == StateStarting && v.isBeingStarted():
				found[0].Level = LevelWarning // either it passes, or the start fails and is reported
			}
			return found
		}},
	{Code: "not-known-yet", Level: LevelWarning, Shown: InStatus | InTitle, Blocks: BlocksPromotion,
		Meaning: "Pacemaker is finding out whether the instance runs, as it does after `pcs resource cleanup`",
		Remedy:  "Wait",
		OfNode: func(d *Diagnosis, v *Node) []Case {
			return ReportIf(canBeCompared(d, v) && !v.runs && !d.CIB.HasHistory(d.Resource.Name, v.Name),
				"Pacemaker probes the instance again, as after a cleanup or a refresh, and does not know it yet", "",
				"")
		}},
	{Code: "primary-reloaded", Level: LevelWarning, Shown: InStatus | InTitle,
		Meaning: "After a change of a parameter, Pacemaker shows the primary as unpromoted until its next monitor",
		Remedy:  "Wait",
		OfNode: func(d *Diagnosis, v *Node) []Case {
			return ReportIf(isReloaded(d, v),
				"Pacemaker has reloaded the primary's parameters, and shows it as unpromoted until its next monitor",
				"", "")
		}},
	{Code: "primary-by-hand", Level: LevelError, Shown: InStatus,
		Meaning: "PostgreSQL is a primary, but Pacemaker has not promoted it",
		Remedy: "Unless Pacemaker is changing the primary right now, see [Two " +
			"primaries](troubleshooting.md#two-primaries)",
		OfNode: func(d *Diagnosis, v *Node) []Case {
			role := crm.RoleStopped
			if v.runs {
				role = v.instance.Role
			}
			return ReportIf(canBeCompared(d, v) && wasProbed(d, v) && !v.report.InRecovery &&
				role != crm.RolePromoted && !isReloaded(d, v),
				fmt.Sprintf("PostgreSQL is a primary there, and Pacemaker has not promoted it (it says %q): it was "+
					"promoted by hand, or a transition is under way", role),
				"", ifMonitored(d, v, "wait for the transition; one promoted by hand is stopped at its next monitor"))
		}},
	{Code: "standby-by-hand", Level: LevelError, Shown: InStatus, Blocks: BlocksPromotion,
		Meaning: "PostgreSQL is a standby, but Pacemaker regards it as promoted",
		Remedy:  "Wait: Pacemaker recovers an instance that it monitors",
		OfNode: func(d *Diagnosis, v *Node) []Case {
			return ReportIf(canBeCompared(d, v) && v.report.InRecovery && v.runs && v.instance.Role == crm.RolePromoted,
				"PostgreSQL is a standby there, and Pacemaker says that it is promoted: a transition is under way, "+
					"or the role was changed by hand",
				"", ifMonitored(d, v,
					"wait for the transition, or for the next monitor, at which Pacemaker recovers it"))
		}},
	{Code: "unknown-to-pacemaker", Level: LevelError, Shown: InStatus,
		Meaning: "A standby is running, but Pacemaker regards it as stopped",
		Remedy:  "`crm_resource --refresh -r RESOURCE --node NODE`",
		OfNode: func(d *Diagnosis, v *Node) []Case {
			return ReportIf(canBeCompared(d, v) && wasProbed(d, v) && v.report.InRecovery && !v.runs,
				"PostgreSQL runs there, and Pacemaker does not know",
				"", "crm_resource --refresh -r "+shell.Word(d.Resource.Name)+" --node "+shell.Word(v.Name))
		}},
	{Code: InstanceBlocked, Check: "managed", Level: LevelError, Shown: InStatus, Blocks: blocksUse | BlocksPromotion,
		Meaning: "After a failure, Pacemaker has blocked the instance, and does not try to recover it",
		Remedy:  "Repair the cause" + thenClear,
		OfNode: func(d *Diagnosis, v *Node) []Case {
			return ReportIf(v.present && v.instance.Blocked, "Pacemaker has given the instance up (blocked)",
				"an instance that Pacemaker manages", Cleanup(d.Resource.Name, v.Name))
		}},
	{Code: InstanceFailed, Check: "managed", Level: LevelError, Blocks: BlocksMoveFrom | BlocksMoveTo,
		OfNode: func(d *Diagnosis, v *Node) []Case {
			return ReportIf(v.present && v.instance.Failed && !v.instance.Blocked, "its instance has failed",
				"an instance that runs", Cleanup(d.Resource.Name, v.Name))
		}},
	{Code: "unmanaged", Check: "managed", Level: LevelWarning, Shown: InStatus, Blocks: blocksUse | BlocksPromotion,
		Meaning: "The instance is unmanaged, so Pacemaker does not recover it",
		Remedy:  "After your work, remove the meta attribute `is-managed`",
		OfNode: func(d *Diagnosis, v *Node) []Case {
			return ReportIf(v.present && v.runs && !v.instance.Managed && !v.instance.Blocked &&
				!v.member.Maintenance && !d.InMaintenanceMode(),
				"the instance is unmanaged: Pacemaker does not recover it", "an instance that Pacemaker manages",
				manageInstances(d.Resource))
		}},
	{Code: "managed", Check: "managed", Blocks: blocksUse,
		OfNode: func(_ *Diagnosis, v *Node) []Case {
			if !v.present || !v.runs || !v.instance.Managed || v.instance.Blocked || v.instance.Failed {
				return nil
			}
			return AsExpected(v.Name + ": its instance is managed")
		}},
	{Code: "no-instance", Check: "managed", Blocks: BlocksRejoin,
		OfNode: func(d *Diagnosis, v *Node) []Case {
			if !d.Live() || v.runs {
				return nil
			}
			return AsExpected(v.Name + ": no instance runs there")
		}},
	{Code: "under-way", Check: "transition", Level: LevelWarning, Shown: InStatus | InTitle, Blocks: BlocksFailover,
		Meaning: "Pacemaker is running an action on the instance",
		Remedy:  "Wait",
		OfNode: func(_ *Diagnosis, v *Node) []Case {
			return ReportIf(v.present && v.instance.UnderWay(), v.instance.Pending+": Pacemaker is at work there",
				"nothing under way", "wait: crm_resource --wait")
		}},
	{Code: "failed-too-often", Level: LevelError, Blocks: BlocksPromotion,
		Meaning: "PostgreSQL has failed on the node too often, or has failed to start, so Pacemaker does not start " +
			"it there again",
		Remedy: "Repair the cause" + thenClear,
		OfNode: func(d *Diagnosis, v *Node) []Case { return failedTooOften(d, v) }},
	{Code: RestartedAfterCrash, Level: LevelWarning, Shown: InStatus,
		Meaning: "PostgreSQL has crashed, and was started again",
		Remedy:  "Find the cause in PostgreSQL's log and in the kernel's log" + thenClear,
		OfNode:  func(d *Diagnosis, v *Node) []Case { return restartedAfterCrash(d, v) }},
	{Code: "not-asked", Level: LevelUnknown, Shown: InStatus,
		Meaning: "The instance could not be queried from here",
		Remedy:  "`pgsqlms status` on that node",
		OfNode: func(d *Diagnosis, v *Node) []Case {
			if !v.present || v.report != nil || v.Here || d.NoInstance || v.State == StateSilent ||
				v.Role == RoleNone && v.State != StateUnknown {
				return nil
			}
			why := survey.ErrNotAsked
			if other, asked := d.Others[v.Name]; asked && other.Err != nil {
				why = other.Err
			}
			return Report("its instance could not be asked from here ("+console.FirstLine(why)+
				"); only that node knows which settings wait for a restart", "", "pgsqlms status, on "+v.Name)
		}},
	{Code: "no-right-to-see", Level: LevelUnknown, Shown: InStatus,
		Meaning: "The role that queried the instance lacks the right to see the state of replication",
		Remedy:  "Grant it `pg_monitor` on the primary",
		OfNode: func(d *Diagnosis, v *Node) []Case {
			if !v.hasAnswered() || v.report.UnprivilegedRole == "" {
				return nil
			}
			return Report("which standbys stream from it, and where it streams from: it was asked as "+
				v.report.UnprivilegedRole+", which is not in pg_monitor", "",
				GrantMonitor(d.Resource, d.Primary, v.report.UnprivilegedRole))
		}},
	{Code: "restart-pending", Level: LevelWarning, Shown: InStatus,
		Meaning: "Changed settings need a restart",
		Remedy:  "`pgsqlms restart --pending`",
		OfNode: func(_ *Diagnosis, v *Node) []Case {
			return ReportIf(v.hasAnswered() && len(v.PendingRestart) > 0, "changed settings need a restart: "+
				strings.Join(v.PendingRestart, ", "), "", "pgsqlms restart --pending")
		}},
	{Code: "target-replays", Check: "replay", Level: LevelError, Blocks: BlocksMoveTo,
		OfNode: func(_ *Diagnosis, v *Node) []Case {
			if v.ToReplayBytes == nil || v.Description.DelaySeconds > 0 { // never-primary refuses a delayed standby
				return nil
			}
			text := console.Bytes(*v.ToReplayBytes) + " to replay"
			if *v.ToReplayBytes <= maxTargetReplay {
				return AsExpected(text)
			}
			return Report(text, "at most "+console.Bytes(maxTargetReplay)+": the promotion waits for it", "wait")
		}},
	{Code: "replay-paused", Check: "replay", Level: LevelError, Shown: InStatus, Blocks: BlocksMoveTo | BlocksReplay,
		Meaning: "The standby receives WAL, but does not apply it",
		Remedy: "If `pgsqlms status` names a setting that is lower than the primary's, raise that setting and " +
			"restart the standby. Otherwise run `select pg_wal_replay_resume()`",
		OfNode: func(d *Diagnosis, v *Node) []Case {
			switch {
			case !v.hasAnswered():
				return nil
			case !v.report.ReplayPaused:
				return AsExpected("paused: no")
			}
			why, todo := pausedReplay(d, v)
			return Report(why+": it receives WAL and does not apply it", "no pause", todo)
		}},
	{Code: "much-to-replay", Level: LevelWarning, Shown: InStatus,
		Meaning: "The standby has 16 MB or more to replay, which would delay its promotion",
		Remedy:  "If this persists, check its disk and its long queries",
		OfNode: func(_ *Diagnosis, v *Node) []Case {
			if !v.hasAnswered() || v.ToReplayBytes == nil || *v.ToReplayBytes < muchToReplay ||
				v.Description.DelaySeconds > 0 {
				return nil
			}
			return Report(console.Bytes(*v.ToReplayBytes)+
				" of WAL are received and not replayed yet: its promotion would wait for that", "", "")
		}},
}

// The codes for a status that an agent publishes itself.
const (
	Diverged        Code = "diverged"
	ElectionWaits   Code = "election-waits"
	NoneWithinLimit Code = "none-within-limit"
	UnderRepair     Code = "under-repair" // automatic repair
	StorageHangs    Code = "storage-hangs"
	AgentStatus     Code = "agent-status"
)

// muchToReplay is the replay backlog, in bytes, from which it is reported: one WAL segment of the default size.
// Replaying that takes about a tenth of a second.
const muchToReplay = 16 << 20

// The codes of an instance that Pacemaker does not start again.
const (
	InstanceBlocked Code = "blocked"
	InstanceFailed  Code = "failed"
)

// WhyUnfit returns why the instance on a node cannot be the primary (the node is unavailable, or the instance is failed
// or blocked), or "" if it can.
func (d *Diagnosis) WhyUnfit(node string) string {
	for _, one := range d.Found {
		blocksNode := one.Level != LevelOK && one.About == node && one.Blocks&BlocksMoveTo != 0
		isUnfit := OfMembership.Has(one) || one.Code == InstanceBlocked || one.Code == InstanceFailed
		if blocksNode && isUnfit {
			return node + ": " + one.Found
		}
	}
	return ""
}

// statusOf reports the status that the node's agent publishes, prefixed with subject, if it has the given code. If todo
// is empty, the agent's own remedy is used.
func (v *Node) statusOf(code election.StatusCode, subject, todo string) []Case {
	what, help, _ := strings.Cut(v.status, ocf.HelpMark)
	return ReportIf(v.present && v.status != "" && election.StatusCodeOf(v.status) == code, subject+what, "",
		cmp.Or(todo, naming(v.Name, help)))
}

// withoutStatus reports whether the node is present and its agent publishes no status, so that only observation shows
// what is wrong.
func (v *Node) withoutStatus() bool { return v.present && v.status == "" }

// hasAnswered reports whether the node is present and its instance has answered.
func (v *Node) hasAnswered() bool { return v.present && v.report != nil }

// doesNotStream reports whether the instance is a standby that does not stream, and was not just started.
func doesNotStream(d *Diagnosis, v *Node) bool {
	_, young := startedAgo(d, v)
	return v.withoutStatus() && v.State == StateNotStreaming && !young && !v.AwaitsDelay
}

// canBeCompared reports whether Pacemaker's view of an instance can be compared with PostgreSQL's: both have answered,
// and no action is pending.
func canBeCompared(d *Diagnosis, v *Node) bool {
	return d.Live() && v.hasAnswered() && !v.instance.UnderWay()
}

// isReloaded reports whether Pacemaker shows the cluster's own primary as unpromoted. A promotion by hand begins a
// timeline that the record does not have.
func isReloaded(d *Diagnosis, v *Node) bool {
	return d.RecordErr == nil && d.PrimaryAwaitingMonitor() == v.Name && v.instance.Role != crm.RolePromoted &&
		d.Record.Node == v.Name && d.Record.History.Timeline == v.report.End.Timeline
}

// wasProbed reports whether Pacemaker has probed the instance since the last cleanup.
func wasProbed(d *Diagnosis, v *Node) bool {
	return v.runs || d.CIB.HasHistory(d.Resource.Name, v.Name)
}

// startTime is how long a standby that was just started or demoted may take to connect to the primary: twice the
// default of wal_retrieve_retry_interval, after which it retries.
const startTime = 10 * time.Second

// startedAgo returns how long ago an instance was started, and whether that is so recent that it may not stream yet.
func startedAgo(d *Diagnosis, v *Node) (age time.Duration, young bool) {
	if v.report == nil || v.report.Started.IsZero() {
		return 0, false
	}
	age = d.Taken.Sub(v.report.Started)
	return age, age >= 0 && age < startTime
}

// MeantToStop reports whether the configuration keeps the instance stopped on purpose.
func (d *Diagnosis) MeantToStop(v *Node) bool {
	return v.member.Standby || !d.hasFailed(v.Name) && (d.Bans(v.Name) || d.KeptOffBy(v.Name) != "" || d.ToldToStop())
}

// recoveryToDo returns the remedy for an instance that does not answer.
func recoveryToDo(d *Diagnosis, v *Node) string {
	switch {
	case v.State == StateStarting:
		return "wait until it has replayed its WAL; a standby may also need a primary in order to open"
	case d.hasFailed(v.Name):
		return "read PostgreSQL's log; repair the cause, then " + Cleanup(d.Resource.Name, v.Name)
	case v.State != StateCrashed:
		return "read PostgreSQL's log"
	}
	return ifMonitored(d, v, "read PostgreSQL's log; Pacemaker recovers it at its next monitor")
}

// ifMonitored returns comes, which says what Pacemaker will do, if Pacemaker monitors the instance. Otherwise it
// returns a text saying that nothing will happen.
func ifMonitored(d *Diagnosis, v *Node, comes string) string {
	if d.Live() && !d.InMaintenanceMode() && !v.member.Maintenance && v.runs && v.instance.Managed &&
		!v.instance.Blocked {
		return comes
	}
	return "read PostgreSQL's log; nothing happens automatically, because Pacemaker does not watch this instance"
}

// failuresOf returns the failed actions of the instance on a node that Pacemaker remembers.
func (d *Diagnosis) failuresOf(node string) (found []crm.Failure) {
	for _, f := range d.State.Failures {
		if f.Node == node && f.Resource() == d.Resource.Name {
			found = append(found, f)
		}
	}
	return found
}

// failedTooOften reports a fail count that keeps Pacemaker from starting the instance on a node.
func failedTooOften(d *Diagnosis, v *Node) []Case {
	count, threshold := d.CIB.FailCount(v.Name, d.Resource.Name), d.CIB.MigrationThreshold(d.Resource)
	if !v.present || v.instance.Blocked || count < crm.Infinity && (threshold == 0 || count < threshold) {
		return nil
	}
	text := "Pacemaker does not start it after a failure: fail count INFINITY"
	if threshold > 0 {
		text = "it has failed too often: fail count " + countText(count) + ", migration-threshold " +
			countText(threshold)
	}
	if failures := d.failuresOf(v.Name); len(failures) > 0 && v.State != stateDiverged {
		f := failures[0]
		why, _ := d.ExitReason(f)
		text += strings.TrimSuffix(fmt.Sprintf("; %s exited with %d at %s: %s", f.Task, f.Code,
			console.Time(f.At), why), ": ")
	}
	return Report(text, "", "repair the cause, then "+Cleanup(d.Resource.Name, v.Name))
}

// RestartedAfterCrash is the code of restartedAfterCrash.
const RestartedAfterCrash Code = "restarted-after-crash"

// restartedAfterCrash reports a crash that the agent has recovered by itself: Pacemaker has a fail count for it, but no
// failed action.
func restartedAfterCrash(d *Diagnosis, v *Node) []Case {
	count := d.CIB.FailCount(v.Name, d.Resource.Name)
	return ReportIf(count > 0 && len(d.failuresOf(v.Name)) == 0 && len(failedTooOften(d, v)) == 0,
		"PostgreSQL has crashed ("+console.Plural(count, "time")+") and was started again", "",
		"find the cause in PostgreSQL's log and in the kernel's; then "+Cleanup(d.Resource.Name, v.Name))
}

func countText(n int) string {
	if n >= crm.Infinity {
		return "INFINITY"
	}
	return fmt.Sprint(n)
}

// scoreOutdated is the code of a standby that has begun to stream since the primary's last monitor.
const scoreOutdated Code = "score-outdated"

// StreamingHasChanged reports whether a standby has begun to stream since the primary's last monitor, or is
// reconnecting to a primary that answers.
//
// Example: the agent has just set primary_slot_name, so PostgreSQL restarts the WAL receiver. Either the standby
// streams again in a moment, or the next monitor lowers its promotion score.
func (d *Diagnosis) StreamingHasChanged() bool {
	if d.InMaintenanceMode() { // no monitor runs
		return false
	}
	return d.Has(scoreOutdated) || d.ReportOf(d.Primary) != nil && slices.ContainsFunc(d.Nodes, isReconnecting)
}

// isReconnecting reports whether the standby streamed at the primary's last monitor, and now has no connection, or one
// that is about to stream.
func isReconnecting(v Node) bool {
	nearlyCaughtUp := v.State == StateCatchingUp && (v.LagBytes == nil || *v.LagBytes <= maxTargetLag)
	return v.ScoreOrNegative() > 0 && (v.State == StateNotStreaming || v.State == stateStartup || nearlyCaughtUp)
}

const wasRefused = "a promotion or a switchover of it was refused, and it has not streamed since"

// scoreConditions explain a promotion score with which a node cannot be promoted.
var scoreConditions = []Condition{
	ofScore("no-score", LevelError, func(_ *Diagnosis, v *Node) bool { return v.Score == nil },
		"it cannot be promoted, and a primary without one is demoted",
		"wait for the primary's next monitors").explained(
		"The node has no promotion score, so it cannot become or stay the primary",
		"Wait for the primary's next monitors"),
	ofScore("score-banned", LevelError, func(_ *Diagnosis, v *Node) bool {
		return v.ScoreOrNegative() <= election.ScoreBanned
	},
		wasRefused, "repair its streaming: pgsqlms status, on the node").explained(
		"The node has not streamed since its promotion was refused, or a switchover to it was cancelled. The code "+
			"also appears while the node's promotion waits for a vote",
		"If there is no primary, run `pgsqlms explain`. Otherwise run `pgsqlms status` on that node, to see why it "+
			"does not stream"),
	ofScore("score-held", LevelError, func(_ *Diagnosis, v *Node) bool {
		return v.ScoreOrNegative() == election.ScoreSuspended
	},
		"an election waits for another node's vote", "bring that node back: pgsqlms explain names it").explained(
		"The node cannot be promoted while an election waits",
		"Bring back the node that `pgsqlms explain` names"),
	ofScore("score-not-ready", LevelError, func(_ *Diagnosis, v *Node) bool {
		return v.ScoreOrNegative() == election.ScoreNotReady && !v.hasCaughtUp()
	},
		"it lags more than maxlag, or is being set up", "wait until it has caught up").explained(
		"The standby lags by more than `maxlag`, or is being set up",
		"Wait until it has caught up"),
	ofScore("score-of-not-streaming", LevelError, func(_ *Diagnosis, v *Node) bool {
		return v.unseenByPrimary() && v.State != StateStreaming
	},
		"the primary did not find it streaming",
		"wait for the primary's next monitor; if it stays, read PostgreSQL's log on the node").explained(
		"The primary's last monitor did not find the standby streaming",
		"If this persists, read the standby's log"),
	{Code: "streams-from-standby", Level: LevelError, Shown: InStatus,
		Meaning: "The standby streams from a standby that is not its configured upstream, and cannot be promoted",
		Remedy: "In its `primary_conninfo`, name either the virtual IP, or all other nodes with " +
			"`target_session_attrs=primary` (`read-write` before PostgreSQL 14)",
		OfNode: func(d *Diagnosis, v *Node) []Case {
			return v.explainScore(v.unseenByPrimary() && v.State == StateStreaming && followsStandby(d, v),
				"it streams from "+v.Upstream+", and "+d.Primary+
					" is the primary: no commit waits for it, and it cannot be promoted",
				"host in primary_conninfo, on "+v.Name+": an address that goes with the primary, or all other nodes "+
					"with target_session_attrs=primary (read-write before PostgreSQL 14)")
		}},
	ofScore(scoreOutdated, LevelWarning, func(d *Diagnosis, v *Node) bool {
		return v.unseenByPrimary() && v.State == StateStreaming && !followsStandby(d, v) ||
			v.ScoreOrNegative() == election.ScoreNotReady && v.hasCaughtUp()
	}, "it did not stream, or had not caught up, at the primary's last monitor; the next monitor checks again",
		"").explained(
		"The standby streams, but at the primary's last monitor it did not stream or had not caught up",
		"Wait for the next monitor"),
	{Code: "score", Level: LevelWarning, Blocks: BlocksPromotion, // status shows the cause instead
		Meaning: "The standby does not stream, so its score forbids a promotion",
		Remedy:  "`pgsqlms status` shows the cause",
		OfNode: func(_ *Diagnosis, v *Node) []Case {
			meaning := "the primary did not find it streaming"
			if v.ScoreOrNegative() == election.ScoreBanned || v.ScoreOrNegative() == election.ScoreBannedSuspended {
				meaning = wasRefused
			}
			return ReportIf(v.withoutStatus() && v.ScoreKnown && v.State == StateNotStreaming &&
				v.ScoreOrNegative() < 0 && v.Description.MayBePrimary,
				"promotion score "+v.scoreText()+": "+meaning, "", "")
		}},
}

// NamesScore reports whether the findings of a condition begin with the node's promotion score.
func NamesScore(code Code) bool {
	return slices.ContainsFunc(scoreConditions, func(c Condition) bool { return c.Code == code })
}

func ofScore(c Code, l Level, is func(*Diagnosis, *Node) bool, meaning, todo string) Condition {
	return Condition{Code: c, Level: l, Shown: InStatus | InTitle, OfNode: func(d *Diagnosis, v *Node) []Case {
		return v.explainScore(is(d, v) && !d.IsStandbySite() && (v.Description.MayBePrimary || v.Role == RolePrimary),
			meaning, todo)
	}}
}

// explainScore reports what a promotion score means, unless another condition explains it. It blocks a promotion only
// if the agent publishes no status of its own.
func (v *Node) explainScore(is bool, meaning, todo string) []Case {
	alone := v.Role != RoleNone && v.State != StateNotStreaming && v.State != stateDiverged
	found := ReportIf(is && v.present && v.ScoreKnown && alone, "promotion score "+v.scoreText()+": "+meaning, "", todo)
	if len(found) > 0 && v.status == "" {
		found[0].Blocks = BlocksPromotion
	}
	return found
}

func (v *Node) hasCaughtUp() bool {
	return v.State == StateStreaming && v.LagBytes != nil && *v.LagBytes == 0
}

// unseenByPrimary reports whether the node's score shows that the primary did not see it streaming, although it should
// have.
func (v *Node) unseenByPrimary() bool {
	if v.cascades() || v.wantedUpstream != "" && v.State == StateUnknown {
		return false
	}
	return v.Score != nil && *v.Score < 0 && *v.Score > election.ScoreBanned && *v.Score != election.ScoreSuspended &&
		*v.Score != election.ScoreNotReady
}

// ScoreOrNegative returns the node's promotion score. Without one it returns a negative value that has no special
// meaning.
func (v *Node) ScoreOrNegative() int {
	if v.Score == nil {
		return -1 << 10
	}
	return *v.Score
}

func (v *Node) scoreText() string {
	if v.Score == nil {
		return "none"
	}
	return ScoreText(*v.Score)
}

func followsStandby(d *Diagnosis, v *Node) bool {
	return d.Primary != "" && v.Upstream != d.Primary && slices.Contains(d.NodeNames(), v.Upstream)
}

// How far the target of a switchover may be behind. The rest would be sent while the old primary shuts down, when no
// client can write.
const (
	maxTargetLag    = 16 << 20  // bytes of WAL that it has not flushed: one segment
	maxTargetReplay = 256 << 20 // bytes that a promotion would have to replay first
)

// targetConditions are what a switchover requires beyond a failover.
var targetConditions = []Condition{
	{Code: "primary-not-running", Check: "primary", Level: LevelError, Blocks: BlocksMoveFrom,
		OfNode: func(_ *Diagnosis, v *Node) []Case {
			switch {
			case v.Role == RolePrimary && v.State == StateRunning:
				return AsExpected(v.Name + " is running")
			case !v.present:
				return nil
			}
			return Report("state: "+string(v.State), string(StateRunning), "pgsqlms status")
		}},
	{Code: "target-not-streaming", Check: "streaming", Level: LevelError, Blocks: BlocksMoveTo,
		OfNode: func(d *Diagnosis, v *Node) []Case {
			if v.State == StateStreaming {
				return AsExpected(v.Name + " is streaming")
			}
			return Report("state: "+string(v.State), string(StateStreaming), d.RemedyOnPrimary("pgsqlms status"))
		}},
	{Code: "target-lags", Check: "lag", Level: LevelError, Blocks: BlocksMoveTo,
		OfNode: func(d *Diagnosis, v *Node) []Case {
			lag := "not known"
			switch {
			case v.LagBytes != nil && *v.LagBytes <= maxTargetLag:
				return AsExpected(console.Bytes(*v.LagBytes))
			case v.LagBytes != nil:
				lag = console.Bytes(*v.LagBytes)
			case v.State != StateStreaming: // target-not-streaming says more
				return nil
			}
			return Report("lag: "+lag, "at most "+console.Bytes(maxTargetLag),
				d.RemedyOnPrimary("wait, or write less, until it has caught up"))
		}},
	{Code: "target-without-score", Check: "score", Level: LevelError, Blocks: BlocksMoveTo,
		OfNode: func(_ *Diagnosis, v *Node) []Case {
			switch text := "promotion score " + v.scoreText(); {
			case v.Score == nil || *v.Score < 0: // another condition reports that
				return nil
			case *v.Score > 0:
				return AsExpected(text)
			default:
				return Report(text, "above 0", "pgsqlms explain "+shell.Word(v.Name))
			}
		}},
}

// RemedyOnPrimary returns todo, unless the primary refuses this node's SQL queries. In that case it advises running the
// command on the primary's node, since only the primary has the facts.
func (d *Diagnosis) RemedyOnPrimary(todo string) string {
	from := d.PromotedNode()
	if from == "" || from == d.Node || d.ReportOf(from) != nil || d.Unreachable(from) {
		return todo
	}
	return "run the command on " + from +
		", the primary's node, which cannot be asked by SQL from here; pgsqlms check says why"
}

// pausedReplay returns why a standby's replay is paused, and the remedy. PostgreSQL pauses replay by itself if a
// setting is lower than the primary's. Resuming then shuts the standby down, and it cannot start until the setting is
// raised.
func pausedReplay(d *Diagnosis, v *Node) (found, todo string) {
	found, resume := "replay is paused", Psql(d.Resource, v.Name, "select pg_wal_replay_resume()")
	standby, primary := v.report, d.upstream
	switch {
	case datadir.Major(standby.Version) < query.SizesMajor:
		return found, resume
	case primary == nil:
		return found, "if max_connections and similar settings are at least the primary's (pgsqlms check, on " +
			v.Name + "): " + resume
	}
	var low, raise []string
	for _, name := range query.SmallerSettings(standby.Sizes, primary.Sizes) {
		low = append(low,
			fmt.Sprintf("%s=%d is lower than the primary's %d", name, standby.Sizes[name], primary.Sizes[name]))
		raise = append(raise, fmt.Sprintf("%s = %d", name, primary.Sizes[name]))
	}
	if len(low) == 0 {
		return found, resume
	}
	return found + " by PostgreSQL: " + strings.Join(low, ", "),
		"set " + strings.Join(raise, ", ") + " or more, on " + v.Name + "; then " + RestartOn(v.Name) +
			"; pg_wal_replay_resume() would shut it down"
}

package diagnosis

import (
	"slices"
	"strings"

	"pgsqlms/internal/commands/shared/rolechanges"
	"pgsqlms/internal/commands/shared/survey"
	"pgsqlms/internal/pg/datadir"
	"pgsqlms/internal/pg/logical"
	"pgsqlms/internal/pg/query"
	"pgsqlms/internal/pg/settings"
	"pgsqlms/internal/text/console"
	"pgsqlms/metadata"
)

const (
	LogicalCheck = "logical slots"

	SlotLeftBehind Code = "logical-slot-left-behind"
)

// logicalConditions concern the logical slots that a change of the primary has lost, or would lose.
var logicalConditions = []Condition{
	{Code: SlotLeftBehind, Check: LogicalCheck, Level: LevelWarning, Shown: InStatus,
		Meaning: "A standby has a logical slot from its time as the primary",
		Remedy:  "Drop the slot there",
		OfNode:  slotsLeftBehind},
	{Code: "logical-slot-at-risk", Check: LogicalCheck, Level: LevelWarning, Shown: InStatus | InAlerts,
		Meaning: "A failover would lose a logical slot that could survive it",
		Remedy:  "Give the slot `failover = true`, or let the standby [copy it](topologies.md#logical-replication)",
		Find:    func(d *Diagnosis) []Case { return d.slotsAtRisk(true) }},
	{Code: "logical-slot-unprotected", Check: LogicalCheck, Level: LevelWarning, Shown: InStatus,
		Meaning: "A failover would lose a logical slot: PostgreSQL is older than 17, or the slot lacks `failover = " +
			"true` and `logical_failover` is `false`",
		Remedy: "Upgrade PostgreSQL, or give the slot `failover = true`. Otherwise re-create the slot after a " +
			"failover",
		Find: func(d *Diagnosis) []Case { return d.slotsAtRisk(false) }},
	{Code: "logical-failover-unused", Check: LogicalCheck, Level: LevelWarning, Shown: InStatus | InCheck,
		Meaning: "`logical_failover=true` has no effect",
		Remedy:  "Use PostgreSQL 17 or newer, leave `slots` on, and leave `synchronized_standby_slots` to the agent",
		Find: func(d *Diagnosis) []Case {
			why, todo := d.whyNoLogicalFailover()
			return ReportIf(survey.Parameters(d.Resource).LogicalFailoverSet && why != "",
				"the parameter "+metadata.LogicalFailover+" is true, and the agent does not keep "+
					logical.Setting+": "+why,
				"that setting kept by the agent: otherwise the consumers of logical slots may get ahead of the next "+
					"primary, or wait for a lost node", todo)
		}},
}

// whyNoLogicalFailover returns what keeps the parameter logical_failover from having its effect, and the remedy; empty
// if nothing does.
func (d *Diagnosis) whyNoLogicalFailover() (why, todo string) {
	p := survey.Parameters(d.Resource)
	forAll, _ := settings.Parse(p.Settings) // another condition reports a value that cannot be parsed
	_, isSet := forAll[logical.Setting]
	switch {
	case d.upstream != nil && datadir.Major(d.upstream.Version) < query.SlotSyncMajor:
		return "this version of PostgreSQL copies no logical slots",
			SetParameter(d.Resource, metadata.LogicalFailover, "false") + "; or upgrade to PostgreSQL 17 or newer"
	case !p.Slots:
		return "the parameter " + metadata.Slots + " is not true", SetParameter(d.Resource, metadata.Slots, "true")
	case isSet:
		return "it is one of the cluster's settings", "pgsqlms config unset " + logical.Setting
	case strings.Contains(strings.ReplaceAll(p.StartOpts, "-", "_"), logical.Setting):
		return metadata.StartOpts + " sets it", "take it out of the parameter " + metadata.StartOpts
	}
	return "", ""
}

// KeepsStandbySlots reports whether the agent keeps synchronized_standby_slots, unless the administrator has set it on
// a node.
func (d *Diagnosis) KeepsStandbySlots() bool {
	why, _ := d.whyNoLogicalFailover()
	return survey.Parameters(d.Resource).LogicalFailover && why == ""
}

// LostSlot is a logical slot of the primary by which its consumer cannot go on after a switchover.
type LostSlot struct {
	Slot   string   `json:"slot"`
	Target string   `json:"target"` // the standby that lacks it
	Reason SlotLoss `json:"reason"` // `version`, `no failover`, `no copy`, `not ready`, `unknown`
}

// LostSlots is a list of such slots.
type LostSlots []LostSlot

// Has reports whether the list names a slot.
func (l LostSlots) Has(slot string) bool {
	return slices.ContainsFunc(l, func(lost LostSlot) bool { return lost.Slot == slot })
}

// SlotLoss says why a standby lacks a logical slot.
type SlotLoss string

const (
	LossVersion    SlotLoss = "version"
	LossNoFailover SlotLoss = "no failover"
	LossNoCopy     SlotLoss = "no copy"
	LossNotReady   SlotLoss = "not ready"
	LossUnknown    SlotLoss = "unknown"
)

// EnableFailover is the remedy for a logical slot that the standbys do not copy. Only the subscriber knows the name.
const EnableFailover = "on the subscriber, while the subscription is disabled: " +
	"alter subscription NAME set (failover = true); for another consumer, while it is stopped, on the primary: " +
	`psql "dbname=postgres replication=database" -c 'ALTER_REPLICATION_SLOT NAME (FAILOVER)'`

// UpgradeForSlots is the remedy before PostgreSQL 17.
const UpgradeForSlots = "upgrade to PostgreSQL 17 or newer, which copies logical slots to the standbys; until then, " +
	"re-create the slot after a failover, and let its consumer copy the data again"

// lossTexts has the explanation and the remedy of each loss.
var lossTexts = map[SlotLoss]struct{ why, todo string }{
	LossVersion: {"PostgreSQL before 17 copies no slots",
		"stop the writes and let its consumer catch up first; afterwards re-create the slot on the new primary"},
	LossNoFailover: {"it does not have failover=true", EnableFailover},
	LossNoCopy: {"that node has no valid copy of it",
		"if that lasts a minute: pgsqlms check, and see what the slotsync worker writes to that node's PostgreSQL log"},
	LossNotReady: {"the copy on that node is not ready yet",
		"run the command again when the consumer has read some more"},
	LossUnknown: {"that node has not said whether it has a copy", "pgsqlms status"},
}

// Finding returns the warning that a plan shows.
func (l LostSlot) Finding() Finding {
	verb, text := " is lost", lossTexts[l.Reason]
	if l.Reason == LossUnknown {
		verb = " may be lost"
	}
	return Finding{
		Check: LogicalCheck, Level: LevelWarning,
		Found:    "logical slot " + l.Slot + verb + " when " + l.Target + " becomes the primary: " + text.why,
		Expected: "a synchronized copy: without one, its consumer receives nothing more", ToDo: text.todo,
	}
}

// SlotsLostInFailover returns a finding for each logical slot that is lost if one of the candidates is promoted now.
func (d *Diagnosis) SlotsLostInFailover(candidates []string) (found Findings) {
	for _, lost := range d.lostInFailover(candidates) {
		found = append(found, lost.inFailover())
	}
	return found
}

// lostInFailover has a slot only once, and without a target, if no standby can have it.
func (d *Diagnosis) lostInFailover(candidates []string) (all LostSlots) {
	for _, target := range candidates {
		for _, lost := range d.SlotsLostBy(d.Primary, target) {
			if lost.Reason == LossVersion || lost.Reason == LossNoFailover {
				lost.Target = ""
			}
			if !slices.Contains(all, lost) && !logical.IsForTableSync(lost.Slot) {
				all = append(all, lost)
			}
		}
	}
	return all
}

// inFailover is Finding for a change of the primary that nobody has planned.
func (l LostSlot) inFailover() Finding {
	found := l.Finding()
	if l.Target == "" {
		found.Found = "a failover loses logical slot " + l.Slot + ": " + lossTexts[l.Reason].why
	}
	if l.Reason == LossVersion {
		found.ToDo = UpgradeForSlots
	}
	return found
}

// slotsAtRisk reports the slots that a failover to a standby would lose: either those that are meant to survive it, or
// the others. A standby that has not answered has its own finding.
func (d *Diagnosis) slotsAtRisk(meant bool) (found []Case) {
	var standbys []string
	for _, v := range d.Nodes {
		if v.hasAnswered() && v.report.InRecovery && v.Name != d.Primary && d.Topology.Node(v.Name).MayBePrimary() {
			standbys = append(standbys, v.Name)
		}
	}
	for _, lost := range d.lostInFailover(standbys) {
		accepted := lost.Reason == LossVersion ||
			lost.Reason == LossNoFailover && !survey.Parameters(d.Resource).LogicalFailover
		if accepted != meant {
			found = append(found, Case{Finding: lost.inFailover()})
		}
	}
	return found
}

// SlotsLostBy returns the logical slots that a switchover between two nodes loses. It leaves out those that are invalid
// already, and temporary ones, which end with their sessions anyway.
func (d *Diagnosis) SlotsLostBy(from, target string) (lost LostSlots) {
	primary := d.ReportOf(from)
	if primary == nil || target == "" {
		return nil
	}
	for _, slot := range primary.Slots {
		if !slot.Logical || slot.Temporary || slot.Lost() {
			continue
		}
		if why := lossOf(slot, datadir.Major(primary.Version), d.ReportOf(target)); why != "" {
			lost = append(lost, LostSlot{Slot: slot.Name, Target: target, Reason: why})
		}
	}
	return lost
}

// lossOf returns why a standby lacks a slot of the primary, or "" if it has a copy that is ready (PostgreSQL, "Logical
// Replication Failover").
func lossOf(slot query.Slot, major int, standby *query.Report) SlotLoss {
	switch {
	case major < query.SlotSyncMajor:
		return LossVersion
	case !slot.Failover:
		return LossNoFailover
	case standby == nil:
		return LossUnknown
	}
	switch n := slices.IndexFunc(standby.Slots, func(s query.Slot) bool {
		return s.Name == slot.Name && s.Synced && !s.Lost()
	}); {
	case n < 0:
		return LossNoCopy
	case standby.Slots[n].Temporary:
		return LossNotReady
	}
	return ""
}

// standbyDecodingMajor is the first version in which a logical slot can be made and read on a standby.
const standbyDecodingMajor = 16

// slotsLeftBehind reports the logical slots that a standby still has from its time as the primary. Without a primary it
// reports none, because this node may be promoted again.
func slotsLeftBehind(d *Diagnosis, v *Node) (found []Case) {
	if !v.hasAnswered() || !v.report.InRecovery || d.Primary == "" || d.Primary == v.Name {
		return nil
	}
	for _, slot := range v.report.Slots {
		if isLeftBehind(d, v, slot) {
			found = append(found, Report("logical slot "+slot.Name+" is left from when this node was the primary: "+
				costOf(d, slot, v.report.SlotLimit),
				"no slot without a consumer", DropSlot(d.Resource, v.Name, slot.Name))...)
		}
	}
	return found
}

// isLeftBehind tells such a slot from a synchronized copy, and from one that was made on the standby. The latter cannot
// have failover=true (ReplicationSlotCreate in slot.c), and is past the place where the node gave up the role.
func isLeftBehind(d *Diagnosis, v *Node, slot query.Slot) bool {
	switch {
	case !slot.Logical || slot.Synced || slot.Active || slot.Temporary:
		return false
	case slot.Failover || datadir.Major(v.report.Version) < standbyDecodingMajor:
		return true
	}
	return slices.ContainsFunc(d.ClusterSources().Promotions(), func(p rolechanges.Promotion) bool {
		return p.From == v.Name && p.To != v.Name && slot.Confirmed <= p.Parent.End
	})
}

// costOf describes the harm of a slot that was left behind. limit is the node's max_slot_wal_keep_size.
func costOf(d *Diagnosis, slot query.Slot, limit string) string {
	cost := "it keeps " + console.Bytes(slot.Retained) + " of WAL, and more until the disk is full"
	switch {
	case slot.Lost():
		cost = "it is invalid, and takes up one of max_replication_slots"
	case query.SlotsBounded(limit):
		cost = "it keeps " + console.Bytes(slot.Retained) + " of WAL, and more up to " + limit
	}
	if d.upstream != nil && slices.ContainsFunc(d.upstream.Slots, func(s query.Slot) bool {
		return s.Name == slot.Name && s.Failover
	}) {
		cost += "; this node cannot copy the primary's slot of that name"
	}
	return cost
}

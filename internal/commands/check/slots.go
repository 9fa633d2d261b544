package check

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"unicode"

	"pgsqlms/internal/commands/shared/diagnosis"
	"pgsqlms/internal/commands/shared/survey"
	"pgsqlms/internal/pg/datadir"
	"pgsqlms/internal/pg/logical"
	"pgsqlms/internal/pg/query"
	"pgsqlms/internal/resource/topology"
	"pgsqlms/internal/text/shell"
	"pgsqlms/metadata"
)

// lostInUse reports an invalidated slot from which a standby still streams, as PostgreSQL 16 and 17 allow.
func (j *checker) lostInUse(check, node string, slot query.Slot) {
	todo := "on its standby, empty " + diagnosis.SlotSetting + " and reload; " + diagnosis.RecreateSlot(j.Resource,
		node, slot.Name, diagnosis.KeepFromNow) + "; then set " + diagnosis.SlotSetting + " again"
	if j.IsManagedSlot(slot.Name) {
		todo = "wait three minutes: the agent re-creates it"
	}
	j.Fail("slot-lost-in-use", check, node, "slot "+slot.Name+" was invalidated"+diagnosis.ReasonOfSlot(slot)+
		": a standby streams by it, and it keeps no WAL",
		"a valid slot: otherwise the standby may lack WAL after its next absence", todo)
}

// logicalSlots checks that the consumers of logical slots can continue after a failover.
func (j *checker) logicalSlots() {
	const check = diagnosis.LogicalCheck
	primary, answered := j.checkup(j.Primary)
	if !answered {
		return
	}
	copied, left := logicalSlotNames(primary.Slots)
	if len(left) > 0 {
		expected, todo := "a consumer that can start over after a failover", diagnosis.UpgradeForSlots
		if datadir.Major(primary.Settings["server_version"]) >= query.SlotSyncMajor {
			expected, todo = "failover=true, with which the standbys have the slot, too", diagnosis.EnableFailover
		}
		j.Warn("logical-slot-not-copied", check, j.Primary, "a failover loses "+slotsText(left), expected, todo)
	}
	if len(copied) == 0 {
		return
	}
	before := len(j.Cases)
	for _, node := range j.DatabaseNodes() {
		if c, answered := j.checkup(node); answered && (node == j.Primary || j.Topology.Node(node).MayBePrimary()) {
			j.copiesSlots(check, node, c, copied)
		}
	}
	if j.ConninfoErr == nil && j.Database == "" {
		j.Fail("logical-slots-without-dbname", check, j.Node, "no dbname in primary_conninfo",
			"dbname=postgres, or another database: without one, the standby does not copy "+slotsText(copied),
			"add dbname=postgres to primary_conninfo, on "+j.Node)
	}
	if len(j.Cases) == before {
		j.Pass(check, "", "the standbys copy "+slotsText(copied))
	}
}

// logicalSlotNames returns the logical slots that the standbys are to copy, and those that a failover leaves behind.
func logicalSlotNames(slots []query.Slot) (copied, left []string) {
	for _, slot := range slots {
		switch {
		case !slot.Logical || slot.Temporary || slot.Lost():
		case slot.Failover:
			copied = append(copied, slot.Name)
		default:
			left = append(left, slot.Name)
		}
	}
	return copied, left
}

// copiesSlots checks what a node needs to synchronize slots as a standby (PostgreSQL, "Replication Slot
// Synchronization").
func (j *checker) copiesSlots(check, node string, c survey.Checkup, copied []string) {
	for _, name := range []string{"sync_replication_slots", "hot_standby_feedback"} {
		if c.Settings[name] != "on" {
			j.Fail(diagnosis.Code("logical-slots-without-"+name), check, node, name+"="+c.Settings[name],
				"on: without it, a standby does not copy "+slotsText(copied), j.settingToDo(node, name))
		}
	}
	isSetLater := node == j.Primary && j.ManagesSlots() // when it becomes a standby
	if c.Settings[diagnosis.SlotSetting] == "" && !isSetLater {
		todo := j.settingToDo(node, diagnosis.SlotSetting)
		if !j.ManagesSlots() {
			todo += "; or crm_resource -r " + shell.Word(j.Resource.Name) + " -p " + metadata.Slots +
				" -v true, and the agent sets it"
		}
		j.Fail("logical-slots-without-physical", check, node, diagnosis.SlotSetting+" is not set",
			"a physical slot: without one, a standby does not copy "+slotsText(copied), todo)
	}
	if upstream := j.Topology.Node(node).Upstream; upstream != "" && node != j.Primary {
		j.Warn("logical-slots-cascading", check, node,
			"it streams from "+upstream+", and a cascading standby does not copy "+slotsText(copied),
			"a node that is never promoted, or one that streams from the primary",
			"ban the promoted role from "+node+", or delete its attribute "+topology.Upstream.Of(j.Resource.Name))
	}
	j.holdsBackConsumers(check, node, c)
	for _, slot := range c.Slots {
		if node != j.Primary && slot.Logical && !slot.Synced && slices.Contains(copied, slot.Name) {
			j.Fail("logical-slot-in-the-way", check, node,
				"logical slot "+slot.Name+" is left from when this node was the primary",
				"none: PostgreSQL copies no slot while there is one of that name",
				diagnosis.DropSlot(j.Resource, node, slot.Name))
		}
	}
}

// slotsIn returns the names in a value of logical.Setting.
func slotsIn(setting string) []string {
	return strings.FieldsFunc(strings.ToLower(setting), func(r rune) bool {
		return r == ',' || r == '"' || unicode.IsSpace(r)
	})
}

// holdsBackConsumers checks whether a node, as the primary, would let a logical consumer get ahead of its standbys, or
// would send it nothing: PostgreSQL waits for each named slot, even an unused one.
func (j *checker) holdsBackConsumers(check, node string, c survey.Checkup) {
	named := slotsIn(c.Settings[logical.Setting])
	setting := fmt.Sprintf("%s='%s'", logical.Setting, c.Settings[logical.Setting])
	idle := func(name string) bool {
		return node == j.Primary && !slices.ContainsFunc(c.Slots, func(s query.Slot) bool {
			return s.Name == name && s.Active && !s.Logical && !s.Lost()
		})
	}
	meanwhile := "; or, until it is back, " + j.settingToDo(node, logical.Setting)
	toList := j.settingToDo(node, logical.Setting) + "; or " +
		diagnosis.SetParameter(j.Resource, metadata.LogicalFailover, "true")
	if j.KeepsStandbySlots() {
		const unlessOwn = "; if the value is your own, correct it, or remove it to leave it to the agent"
		meanwhile = "; the agent takes it out of the setting as soon as that is safe" + unlessOwn
		toList = "run the command again in a minute: the agent lists a standby once it streams by its slot" +
			unlessOwn + "; otherwise see the agent's log on " + node
	}
	if awaited := slices.DeleteFunc(slices.Clone(named), func(name string) bool { return !idle(name) }); len(
		awaited) > 0 {
		j.Fail("logical-slots-held-up", check, node, "the consumers of logical slots receive nothing: "+logical.Setting+
			" waits for "+strings.Join(awaited, ", "),
			"only valid slots by which a standby streams", "bring that standby back"+meanwhile)
	} else if own := j.slotFor(node); slices.Contains(named, own) && !j.isSlotOfAnother(node, own) {
		j.Warn("logical-slots-wait-for-own", check, node, setting+" has this node's own slot",
			"the slots of the other nodes only: otherwise the consumers of logical slots receive nothing when this "+
				"node is the primary", j.settingToDo(node, logical.Setting))
	}
	var missing []string
	for _, other := range j.DatabaseNodes() {
		if slot := j.slotFor(other); other != node && !slices.Contains(named, slot) && !idle(slot) &&
			j.Topology.Node(other).MayBePrimary() {
			missing = append(missing, slot)
		}
	}
	if len(missing) > 0 {
		j.Warn("logical-slots-ahead", check, node, setting+" lacks "+strings.Join(missing, ", "),
			"the physical slots of the other nodes: otherwise a consumer may receive what the next primary does not "+
				"have; with them, consumers wait while one of these nodes is away",
			toList)
	}
}

// isSlotOfAnother reports whether another node streams from a slot of that name, as with two nodes that share one
// configuration.
func (j *checker) isSlotOfAnother(node, slot string) bool {
	return slices.ContainsFunc(j.DatabaseNodes(), func(other string) bool {
		return other != node && j.slotFor(other) == slot
	})
}

// slotFor returns the physical slot from which a node streams, or would with slots=true.
func (j *checker) slotFor(node string) string {
	c, _ := j.checkup(node)
	return cmp.Or(c.Settings[diagnosis.SlotSetting], query.MemberSlot(node))
}

func slotsText(names []string) string {
	if len(names) == 1 {
		return "logical slot " + names[0]
	}
	return "the logical slots " + strings.Join(names, ", ")
}

package diagnosis

import (
	"fmt"
	"slices"
	"strings"

	"pgsqlms/internal/console"
	"pgsqlms/internal/pg"
	"pgsqlms/internal/pg/rejoin"
)

// The check of the slot by which this node's instance is to stream, and where its name is set.
const (
	slotCheck   = "slot"
	anotherSlot = "another " + SlotSetting + " in postgresql.conf on this node"
)

// upstreamSlot looks for the slot by which this node's instance is to stream: slots are not
// replicated, and after a failover nobody may have made it. Without it new data would not stream.
func (j *rejoinJudgement) upstreamSlot() {
	if j.SettingsErr != nil {
		j.warn("slot-setting-unread", slotCheck, "", SlotSetting+" is not known: "+console.FirstLine(j.SettingsErr), "a name that can be read: without that slot on "+j.Source+" "+j.streamer()+" would not stream", "")
		if left := len(j.DataDirState.Unarchived); left > 0 {
			j.warn("archiving-unread", "archiving", "", "whether this node archives is not known, so "+console.Plural(left, "WAL file")+" that may wait for the archive will not be archived",
				"settings that can be read", "take a new backup afterwards")
		}
		return
	}
	if j.Slot == "" || j.isKept(j.Slot) { // without which this node streams, too
		return
	}
	n := slices.IndexFunc(j.UpstreamSQL.Slots, func(s pg.Slot) bool { return s.Name == j.Slot })
	unseen := j.SQLErr
	if unseen == nil {
		unseen = j.UpstreamSQL.SlotsErr
	}
	switch {
	case !pg.IsSlotName(j.Slot):
		j.badSlot("slot-misnamed", fmt.Sprintf("%s is %q", SlotSetting, j.Slot), "a to z, 0 to 9 and _", SlotSetting+" in postgresql.conf on this node")
	case unseen != nil:
		j.unseenSlot(unseen)
	case n < 0:
		j.badSlot("slot-missing", "no slot "+j.Slot+" on "+j.Source, j.slotToStreamBy(), MakeSlot(j.Resource, j.Source, j.Slot, KeepFromNow))
	default:
		j.seenSlot(j.UpstreamSQL.Slots[n])
	}
}

// streamer is what is to stream by the slot.
func (j *rejoinJudgement) streamer() string {
	if j.Way == BySweep {
		return "this node"
	}
	return "the new data"
}

func (j *rejoinJudgement) slotToStreamBy() string {
	verb := "are"
	if j.Way == BySweep {
		verb = "is"
	}
	return "the slot of " + SlotSetting + ", by which " + j.streamer() + " " + verb + " to stream"
}

// badSlot refuses to make data that would not stream. Where none are made it only says so.
func (j *rejoinJudgement) badSlot(c Code, found, expected, todo string) {
	bad := LevelError
	if j.Way == BySweep {
		bad = LevelWarning
	}
	j.add(c, slotCheck, "", false, bad, found, expected, todo)
}

// seenSlot judges the slot as the primary has it.
func (j *rejoinJudgement) seenSlot(found pg.Slot) {
	here, lost := "slot "+j.Slot+" on "+j.Source, found.Lost() && !j.streaming
	switch {
	case found.Logical:
		j.badSlot("slot-logical", here+" is a logical one", j.slotToStreamBy(), anotherSlot)
	case lost && j.Upstream.Major < pg.SlotRefusedMajor:
		j.warn("slot-lost", slotCheck, "", here+" is lost"+ReasonOfSlot(found)+": a standby can stream by it, but it keeps no WAL", "a slot that keeps the WAL that "+j.streamer()+" will need", MakeSlotAnew(j.Resource, j.Source, j.Slot, KeepFromNow))
	case lost:
		j.badSlot("slot-lost", here+" is lost"+ReasonOfSlot(found)+": no standby can stream by it", j.slotToStreamBy(), MakeSlotAnew(j.Resource, j.Source, j.Slot, KeepFromNow))
	case found.Active && !j.streaming:
		j.warn("slot-in-use", slotCheck, "", here+" is in use", "a slot that no other standby uses; perhaps the primary has not noticed yet that this node is gone", "pgsqlms status, on "+j.Source)
	default:
		j.pass(slotCheck, "", here+" is there")
	}
}

// unseenSlot is for a primary that does not say by SQL which slots it has. What it says to
// this node's instance may be of the slot. Only one that is invalidated, which nobody can use
// any more, is to be dropped: any other may be somebody's place in the log.
func (j *rejoinJudgement) unseenSlot(why error) {
	said, create := j.Asked.Refusal, MakeSlot(j.Resource, j.Source, j.Slot, KeepFromNow)
	var todo string
	switch j.Asked.Cause {
	default:
		j.warn("slot-unseen", slotCheck, "", j.Source+" does not say whether it has slot "+j.Slot+": "+console.FirstLine(why), j.slotToStreamBy(), "if it has none: "+create)
		return
	case pg.CauseSlotDenied:
		todo = "alter role NAME replication, on " + j.Source + ", for the role in primary_conninfo"
	case pg.CauseSlotMissing:
		todo = create
	case pg.CauseSlotInvalid, pg.CauseSlotRemoved:
		todo = MakeSlotAnew(j.Resource, j.Source, j.Slot, KeepFromNow)
	case pg.CauseSlotLogical:
		todo = anotherSlot
	}
	j.badSlot("slot-refused", j.Source+" says: "+said, j.slotToStreamBy(), todo)
}

// ownSlots are lost whatever way is chosen: neither pg_rewind nor pg_basebackup leaves any.
func (j *rejoinJudgement) ownSlots() {
	if j.Way != ByRewind && j.Way != ByClone {
		return
	}
	kinds := map[rejoin.SlotKind][]string{}
	for _, slot := range j.DataDirState.Slots {
		if j.isKept(slot.Name) {
			continue
		}
		j.LostSlots = append(j.LostSlots, slot.Name)
		kinds[slot.Kind] = append(kinds[slot.Kind], slot.Name)
	}
	for _, one := range []struct {
		kind       rejoin.SlotKind
		what, anew string
	}{
		{rejoin.SlotPhysical, "physical replication slots", "make each anew, once this node streams, with " + MakeSlot(j.Resource, j.Node, "NAME", "")},
		{rejoin.SlotLogical, "logical replication slots", "a slot that is synced from the primary comes back by itself; any other must be made anew by the program that uses it"},
		{rejoin.SlotUnknown, "other replication slots", "their kind cannot be read; each must be made anew by the program that uses it"},
	} {
		if names := kinds[one.kind]; len(names) > 0 {
			j.LostSlotsText = append(j.LostSlotsText, fmt.Sprintf("the %s of %s itself: %s; %s", one.what, j.Node, strings.Join(names, ", "), one.anew))
		}
	}
}

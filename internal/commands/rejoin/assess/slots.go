package assess

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"pgsqlms/internal/commands/shared/diagnosis"
	"pgsqlms/internal/commands/shared/survey"
	"pgsqlms/internal/pg/newdata"
	"pgsqlms/internal/pg/query"
	"pgsqlms/internal/text/console"
)

// The name of the check for this node's replication slot, and the remedy for an unusable slot name.
const (
	slotCheck   = "slot"
	anotherSlot = "another " + diagnosis.SlotSetting + " in postgresql.conf on this node"
)

// upstreamSlot checks that the primary has the slot that this node's instance will stream from. Slots are not
// replicated, so it may be missing after a failover, and the new data would then not stream.
func (j *checker) upstreamSlot() {
	if j.SettingsErr != nil {
		j.Warn("slot-setting-unread", slotCheck, "",
			diagnosis.SlotSetting+" is not known: "+console.FirstLine(j.SettingsErr),
			"a name that can be read: without that slot on "+j.Source+" "+j.streamer()+" would not stream", "")
		return
	}
	if j.Slot == "" || j.IsManagedSlot(j.Slot) { // this node streams even without a slot that the agent manages
		return
	}
	n := slices.IndexFunc(j.UpstreamSQL.Slots, func(s query.Slot) bool { return s.Name == j.Slot })
	unseen := j.SQLErr
	if unseen == nil {
		unseen = j.UpstreamSQL.SlotsErr
	}
	switch {
	case !query.IsSlotName(j.Slot):
		j.badSlot("slot-misnamed", fmt.Sprintf("%s is %q", diagnosis.SlotSetting, j.Slot), "a to z, 0 to 9 and _",
			diagnosis.SlotSetting+" in postgresql.conf on this node")
	case unseen != nil:
		j.unseenSlot(unseen)
	case n < 0:
		j.badSlot("slot-missing", "no slot "+j.Slot+" on "+j.Source, j.slotToStreamBy(),
			diagnosis.MakeSlots(j.Resource, j.Source, diagnosis.KeepFromNow, j.Slot))
	default:
		j.seenSlot(j.UpstreamSQL.Slots[n])
	}
}

// streamer names, for messages, what will stream from the slot.
func (j *checker) streamer() string {
	if j.Way == BySweep {
		return "this node"
	}
	return "the new data"
}

func (j *checker) slotToStreamBy() string {
	verb := "are"
	if j.Way == BySweep {
		verb = "is"
	}
	return "the slot of " + diagnosis.SlotSetting + ", by which " + j.streamer() + " " + verb + " to stream"
}

// badSlot refuses to make data that would not stream. If no data are made, it only warns.
func (j *checker) badSlot(c diagnosis.Code, found, expected, todo string) {
	bad := diagnosis.LevelError
	if j.Way == BySweep {
		bad = diagnosis.LevelWarning
	}
	j.Add(c, diagnosis.Finding{
		Check: slotCheck, Level: bad,
		Found:    found,
		Expected: expected,
		ToDo:     todo,
	})
}

// seenSlot checks the slot as the primary reports it.
func (j *checker) seenSlot(found query.Slot) {
	here, lost := "slot "+j.Slot+" on "+j.Source, found.Lost() && !j.streaming
	switch {
	case found.Logical:
		j.badSlot("slot-logical", here+" is a logical one", j.slotToStreamBy(), anotherSlot)
	case lost && j.Upstream.Major < query.SlotRefusedMajor:
		j.Warn("slot-lost", slotCheck, "", here+" is lost"+diagnosis.ReasonOfSlot(found)+
			": a standby can stream by it, but it keeps no WAL", "a slot that keeps the WAL that "+j.streamer()+
			" will need", diagnosis.RecreateSlot(j.Resource, j.Source, j.Slot, diagnosis.KeepFromNow))
	case lost:
		j.badSlot("slot-lost", here+" is lost"+diagnosis.ReasonOfSlot(found)+": no standby can stream by it",
			j.slotToStreamBy(), diagnosis.RecreateSlot(j.Resource, j.Source, j.Slot, diagnosis.KeepFromNow))
	case found.Active && !j.streaming:
		j.Warn("slot-in-use", slotCheck, "", here+" is in use",
			"a slot that no other standby uses; perhaps the primary has not noticed yet that this node is gone",
			"pgsqlms status, on "+j.Source)
	default:
		j.Pass(slotCheck, "", here+" is there")
	}
}

// unseenSlot handles a primary that does not list its slots over SQL. The error that it gave this node's instance may
// concern the slot. The remedy drops only an invalidated slot, which nobody can use any more: any other may hold
// somebody's position in the WAL.
func (j *checker) unseenSlot(why error) {
	said, create := j.Asked.Refusal, diagnosis.MakeSlots(j.Resource, j.Source, diagnosis.KeepFromNow, j.Slot)
	var todo string
	switch j.Asked.Cause {
	default:
		j.Warn("slot-unseen", slotCheck, "", j.Source+" does not say whether it has slot "+j.Slot+": "+
			console.FirstLine(why), j.slotToStreamBy(), "if it has none: "+create)
		return
	case query.CauseSlotDenied:
		role := cmp.Or(j.From.Value("user"), survey.Parameters(j.Resource).SystemUser)
		todo = diagnosis.Psql(j.Resource, j.Source, "alter role "+query.RoleInSQL(role)+" replication")
	case query.CauseSlotMissing:
		todo = create
	case query.CauseSlotInvalid, query.CauseSlotRemoved:
		todo = diagnosis.RecreateSlot(j.Resource, j.Source, j.Slot, diagnosis.KeepFromNow)
	case query.CauseSlotLogical:
		todo = anotherSlot
	}
	j.badSlot("slot-refused", j.Source+" says: "+said, j.slotToStreamBy(), todo)
}

// ownSlots lists this node's slots that will be lost: neither pg_rewind nor pg_basebackup keeps any.
func (j *checker) ownSlots() {
	if j.Way != ByRewind && j.Way != ByClone {
		return
	}
	kinds := map[newdata.SlotKind][]string{}
	for _, slot := range j.DataDirState.Slots {
		if j.IsManagedSlot(slot.Name) || j.IsPermanentSlot(slot.Name) {
			continue
		}
		j.LostSlots = append(j.LostSlots, slot.Name)
		kinds[slot.Kind] = append(kinds[slot.Kind], slot.Name)
	}
	for _, one := range []struct {
		kind       newdata.SlotKind
		what, anew string
	}{
		{newdata.SlotPhysical, "physical replication slots", "re-create them, once this node streams, with " +
			diagnosis.MakeSlots(j.Resource, j.Node, diagnosis.KeepFromNow, kinds[newdata.SlotPhysical]...)},
		{newdata.SlotLogical, "logical replication slots",
			"a slot that is synced from the primary comes back automatically; any other must be re-created by its " +
				"consumer"},
		{newdata.SlotUnknown, "other replication slots",
			"their kind cannot be read; each must be re-created by its consumer"},
	} {
		if names := kinds[one.kind]; len(names) > 0 {
			j.LostSlotsText = append(j.LostSlotsText,
				fmt.Sprintf("the %s of %s itself: %s; %s", one.what, j.Node, strings.Join(names, ", "), one.anew))
		}
	}
}

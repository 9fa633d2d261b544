package slots

import (
	"context"
	"maps"
	"slices"

	"pgsqlms/internal/agent/server"
	"pgsqlms/internal/agent/state"
	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/pg/query"
	"pgsqlms/metadata"
)

// standbyTask keeps the same slots as the primary, no further than its positions, and makes this standby stream through
// its own.
func (sl *Manager) standbyTask(ctx context.Context, ss *session) error {
	if sl.Conf.RemotePrimary != "" {
		return ss.leaveMemberSlots(ctx)
	}
	latest, err := sl.readPositions(ctx)
	if err != nil {
		return err
	}
	own := query.MemberSlot(ss.self)
	_, exists := latest.from[own]
	sl.State.Update(func(st *State) { st.SlotsCheckSoon = !exists && ss.slots.Bounded() })
	if latest.timeline == 0 {
		return nil
	}
	delete(latest.from, own)
	// otherwise this standby's feedback would hold back the primary
	ss.releaseXmin(ctx, func(string) bool { return false })
	if err := ss.keep(ctx, latest.from); err != nil {
		return err
	}
	return ss.useSlot(ctx, own, exists)
}

// leaveMemberSlots drops the slots of the cluster's nodes at a standby site. No primary publishes positions there, so
// they would only keep WAL.
func (ss *session) leaveMemberSlots(ctx context.Context) error {
	ss.sl.State.Update(func(st *State) { st.SlotsCheckSoon = false })
	names := slices.DeleteFunc(slices.Sorted(maps.Keys(ss.slots.ByName)), func(name string) bool {
		return !query.IsMemberSlot(name)
	})
	if err := ss.dropInactive(ctx, names, "the cluster follows another site"); err != nil {
		return err
	}
	return ss.useSlot(ctx, "", false)
}

// useSlot sets primary_slot_name to own if the primary has that slot, and clears it otherwise. A name set by the
// administrator stays.
func (ss *session) useSlot(ctx context.Context, own string, exists bool) error {
	if !exists {
		own = ""
	}
	ss.sl.managedSlot().CheckOverwritten(ss.slots.Used)
	if ss.slots.Used == own || ss.slots.Used != "" && !query.IsMemberSlot(ss.slots.Used) {
		return nil
	}
	ss.sl.Log.Infof("primary_slot_name is set to '%s'", own)
	return ss.sl.managedSlot().Change(ctx, ss.conn, own)
}

// managedSlot returns the setting primary_slot_name.
func (sl *Manager) managedSlot() server.ManagedSetting {
	last := state.Field(sl.State, func(s *State) *server.ManagedValue { return &s.SlotManaged })
	return server.ManagedSetting{Name: "primary_slot_name", Parameter: metadata.Slots, Log: sl.Log, Last: last}
}

// LeaveSlot clears primary_slot_name if the primary refuses this standby because of its slot. The standby streams
// without a slot until the primary has one. left means that the setting has changed, so the primary's answer is out of
// date.
func (sl *Manager) LeaveSlot(ctx context.Context, why query.Cause) (left bool) {
	if !sl.Conf.Slots || !why.OfSlot() {
		return false
	}
	ctx, cancel := timing.ForSlowStep(ctx, timing.AnswerShare)
	defer cancel()
	err := sl.withSlots(ctx, func(ctx context.Context, ss *session) error {
		left = query.IsMemberSlot(ss.slots.Used)
		return ss.useSlot(ctx, "", false)
	})
	if query.IsStartingUp(err) {
		left, err = sl.leaveSlotClosed(ctx)
	}
	if err != nil {
		sl.Log.Warnf("the primary refuses the slot of this standby, and primary_slot_name cannot be changed: %v", err)
	}
	return left && err == nil
}

// leaveSlotClosed is LeaveSlot for a standby that accepts no connections, and may not until it streams.
func (sl *Manager) leaveSlotClosed(ctx context.Context) (left bool, err error) {
	slot := sl.managedSlot()
	found, err := sl.DB.Settings(ctx, slot.Name)
	if err != nil || !query.IsMemberSlot(found[slot.Name]) {
		return false, err
	}
	sl.Log.Infof("primary_slot_name is set to ''")
	return true, slot.Change(ctx, sl.DB, "")
}

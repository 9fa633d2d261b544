package slots

import (
	"context"

	"pgsqlms/internal/agent/managed"
	"pgsqlms/internal/agent/state"
	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/pg"
	"pgsqlms/metadata"
)

// standbyTask keeps the slots that the primary has, no further than it has told, and has this standby stream by its own.
func (sl *Manager) standbyTask(ctx context.Context, k *slotKeeper) error {
	told, err := sl.published(ctx)
	if err != nil {
		return err
	}
	own := pg.MemberSlot(k.self)
	_, there := told.from[own]
	sl.state.Update(func(m *State) { m.SlotsCheckSoon = !there && k.has.Bounded() })
	if told.timeline == 0 {
		return nil
	}
	delete(told.from, own)
	k.releaseRows(ctx, func(string) bool { return false }) // or this standby would have the primary keep them
	if err := k.keep(ctx, told.from); err != nil {
		return err
	}
	return k.streamBy(ctx, own, there)
}

// streamBy has this standby use its slot while the primary has it. A name that somebody else has set stays.
func (k *slotKeeper) streamBy(ctx context.Context, own string, there bool) error {
	if !there {
		own = ""
	}
	k.sl.managedSlot().CheckOverwritten(k.has.Used)
	if k.has.Used == own || k.has.Used != "" && !pg.IsMemberSlot(k.has.Used) {
		return nil
	}
	k.sl.log.Infof("primary_slot_name is set to '%s'", own)
	return k.sl.managedSlot().Change(ctx, k.conn, own)
}

// managedSlot is the setting by which a standby streams from its slot.
func (sl *Manager) managedSlot() managed.Setting {
	return managed.Setting{Name: "primary_slot_name", Parameter: metadata.Slots, Log: sl.log, Last: state.Field(sl.state, func(s *State) *managed.Value { return &s.SlotManaged })}
}

// LeaveSlot is for a standby that the primary refuses for its slot. It streams without one until the primary has it. left says
// that the primary has to be asked anew.
func (sl *Manager) LeaveSlot(ctx context.Context, why pg.Cause) (left bool) {
	if !sl.conf.Slots || !why.OfSlot() {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, timing.MonitorQueryTimeout)
	defer cancel()
	err := sl.withSlots(ctx, func(ctx context.Context, k *slotKeeper) error {
		left = pg.IsMemberSlot(k.has.Used)
		return k.streamBy(ctx, "", false)
	})
	if err != nil {
		sl.log.Warnf("the primary refuses the slot of this standby, and primary_slot_name cannot be changed: %v", err)
	}
	return left && err == nil
}

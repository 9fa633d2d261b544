package slots

import (
	"context"
	"slices"
	"time"

	"pgsqlms/internal/agent/action"
	"pgsqlms/internal/agent/attribute"
	"pgsqlms/internal/agent/score"
	"pgsqlms/internal/agent/server"
	"pgsqlms/internal/agent/server/template"
	"pgsqlms/internal/agent/state"
	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/pg/query"
)

const (
	// checkInterval is the time between two checks of the slots, and retryInterval is the same while
	// State.SlotsCheckSoon is set.
	checkInterval = time.Minute
	retryInterval = 10 * time.Second
)

// Manager creates, advances and drops the slots.
type Manager struct {
	action.Env
	State      state.Section[State]
	Attributes *attribute.Publisher
	Server     *server.View
	Settings   *server.SettingsKeeper
	Scores     *score.Scorer
	Templates  *template.Keeper

	// KeepGaps is that of package archive, which stands above this one.
	KeepGaps func(ctx context.Context) error
}

// State is what the last check of the slots found.
type State struct {
	SlotsCheckedAt time.Time `json:"slotsSeen,omitzero"`
	SlotsStandbys  []string  `json:"slotsReady,omitempty"` // the standbys that streamed from the primary then

	// SlotsCheckSoon means that the primary had no slot for this standby, that a slot is yet to be made, or that the
	// check failed.
	SlotsCheckSoon bool `json:"slotsAwaited,omitempty"`

	SlotsFreeSpace   uint64        `json:"slotsFreeSpace,omitempty"`   // the bytes that were free for pg_wal then
	SlotsIdleTimeout time.Duration `json:"slotsIdleTimeout,omitempty"` // idle_replication_slot_timeout

	// the max_slot_wal_keep_size because of which no slot was created
	SlotsRefusedLimit string `json:"slotsRefused,omitempty"`

	SlotManaged server.ManagedValue `json:"slotManaged,omitzero"` // the primary_slot_name that the agent has set

	Permanent PermanentState `json:"permanentSlots,omitzero"`
}

// MonitorPrimary maintains a primary's slots and publishes their positions, if a check is due.
func (sl *Manager) MonitorPrimary(ctx context.Context, status query.Status) {
	sl.monitor(ctx, sl.primaryTask(status))
	sl.monitorPermanent(ctx, sl.permanentOnPrimary(status.Current.Timeline))
}

// MonitorStandby makes a streaming standby's slots follow the primary's, if a check is due.
func (sl *Manager) MonitorStandby(ctx context.Context, status query.Status) {
	sl.monitor(ctx, sl.cascadeTask(status, sl.standbyTask))
	sl.monitorPermanent(ctx, sl.permanentOnStandby)
}

// monitor runs a task if a check is due. An error is only logged.
func (sl *Manager) monitor(ctx context.Context, run task) {
	if !sl.Conf.Slots {
		sl.monitorWithoutSlots(ctx)
	}
	if !sl.isDue(ctx) {
		return
	}
	ready := sl.Scores.Last().Ready
	sl.State.Update(func(st *State) { st.SlotsCheckedAt, st.SlotsStandbys = sl.Host.Now(), ready })
	ctx, cancel := timing.ForUpkeep(ctx, sl.State.Get().SlotsCheckSoon)
	defer cancel()
	if err := sl.withSlots(ctx, run); err != nil {
		sl.State.Update(func(st *State) { st.SlotsCheckSoon = true })
		sl.Log.Warnf("the replication slots of the cluster's nodes could not be brought up to date: %v", err)
	}
}

func (sl *Manager) monitorWithoutSlots(ctx context.Context) {
	checked := func(st *State) *time.Time { return &st.SlotsCheckedAt }
	if !sl.Req.Recurring() || !sl.State.Due(sl.Host, checkInterval, checked) {
		return
	}
	ctx, cancel := timing.ForUpkeep(ctx, false)
	defer cancel()
	if err := sl.withdrawLimits(ctx); err != nil {
		sl.Log.Infof("the next check removes the agent's limits for the WAL: %v", err)
	}
}

// isDue reports whether this monitor checks the slots. A new primary does so at once, and whenever its standbys have
// changed. So does any node whose disk is filling up.
func (sl *Manager) isDue(ctx context.Context) bool {
	if !sl.Conf.Slots || !sl.Req.Recurring() {
		return false
	}
	st, pause := sl.State.Get(), checkInterval
	if st.SlotsCheckSoon {
		pause = retryInterval
	}
	if st.SlotsIdleTimeout > 0 {
		pause = min(pause, st.SlotsIdleTimeout/3)
	}
	return !system.Within(sl.Host, st.SlotsCheckedAt, pause) || st.SlotsCheckedAt.Before(sl.Server.PromotedAt()) ||
		!slices.Equal(st.SlotsStandbys, sl.Scores.Last().Ready) || sl.hasSpaceShrunk(ctx)
}

// task is work on the slots of this node's instance.
type task = func(context.Context, *session) error

// withSlots runs a task on the members' slots.
func (sl *Manager) withSlots(ctx context.Context, run task) error {
	return sl.withSession(ctx, func(ctx context.Context, ss *session) error {
		if err := ss.fitIntoRoom(ctx); err != nil {
			sl.Log.Infof("the next check limits the WAL that the slots keep: %v", err)
		}
		ss.noteLimit()
		return run(ctx, ss)
	})
}

// withOtherSlots is withSlots for a session that sees only the named slots, which are not those of members.
func (sl *Manager) withOtherSlots(ctx context.Context, names []string, run task) error {
	return sl.withSession(ctx, func(ctx context.Context, ss *session) error {
		ss.slots.ByName = map[string]query.MemberSlotState{}
		for _, name := range names {
			if slot, exists := ss.slots.Others[name]; exists {
				// it was never used: it keeps nothing, and cannot be advanced
				slot.Lost = slot.Lost || slot.Restart == 0
				ss.slots.ByName[name] = slot
			}
		}
		return run(ctx, ss)
	})
}

// withSession connects to the instance, reads its slots, and runs a task.
func (sl *Manager) withSession(ctx context.Context, run task) error {
	self, err := sl.Req.NodeName(ctx)
	if err != nil {
		return err
	}
	conn, err := sl.DB.Connect(ctx)
	if err != nil {
		return err
	}
	defer conn.Close()
	ss := &session{sl: sl, conn: conn, self: self}
	if ss.slots, err = conn.MemberSlots(ctx); err != nil {
		return err
	}
	return run(ctx, ss)
}

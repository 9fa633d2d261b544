package slots

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"pgsqlms/internal/agent/action"
	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/pg/query"
	"pgsqlms/internal/pg/wal"
	"pgsqlms/metadata"
)

// A permanent slot belongs to a consumer outside the cluster, such as Barman. On the primary only that consumer moves
// it. The standbys advance their copies to where the primary's was, so the next primary still has all WAL that the
// consumer lacks.

// attrPermanent is the private attribute with the positions of the primary's permanent slots.
const attrPermanent = "permanent-slots"

// PermanentState is what the last check of the permanent slots found.
type PermanentState struct {
	CheckedAt time.Time `json:"checkedAt,omitzero"`
	// the primary had published no position for a slot, or the check failed
	CheckSoon bool `json:"checkSoon,omitempty"`

	// Names are the slots that the parameter names or has named. A standby drops those that it no longer names.
	Names []string `json:"names,omitempty"`
}

// KeptByStart returns what still holds after the instance was stopped, started or promoted.
func (s State) KeptByStart() State { return State{Permanent: PermanentState{Names: s.Permanent.Names}} }

// monitorPermanent runs a task on the permanent slots if a check is due. An error is only logged.
func (sl *Manager) monitorPermanent(ctx context.Context, run task) {
	last, pause := sl.State.Get().Permanent, checkInterval
	names := slices.Compact(slices.Sorted(slices.Values(slices.Concat(last.Names, sl.Conf.PermanentSlots))))
	if last.CheckSoon {
		pause = retryInterval
	}
	if len(names) == 0 || !sl.Req.Recurring() ||
		slices.Equal(names, last.Names) && system.Within(sl.Host, last.CheckedAt, pause) {
		return
	}
	sl.State.Update(func(st *State) { st.Permanent = PermanentState{CheckedAt: sl.Host.Now(), Names: names} })
	ctx, cancel := timing.ForUpkeep(ctx, last.CheckSoon)
	defer cancel()
	if err := sl.withOtherSlots(ctx, names, run); err != nil {
		sl.State.Update(func(st *State) { st.Permanent.CheckSoon = true })
		sl.Log.Warnf("the permanent replication slots could not be brought up to date: %v", err)
	}
}

// permanentOnPrimary creates the slots that are missing or lost, and publishes the positions. It advances none.
func (sl *Manager) permanentOnPrimary(timeline wal.Timeline) task {
	return func(ctx context.Context, ss *session) (err error) {
		p := positions{timeline: timeline, from: map[string]wal.LSN{}}
		for _, name := range sl.Conf.PermanentSlots {
			if failed := ss.keepOne(ctx, name, 0); failed != nil {
				err = errors.Join(err, fmt.Errorf("%s: %w", name, failed))
			}
		}
		now, failed := ss.conn.MemberSlots(ctx)
		if failed != nil {
			return errors.Join(err, failed)
		}
		for _, name := range sl.Conf.PermanentSlots {
			if slot := now.Others[name]; !slot.Lost && slot.Restart != 0 {
				p.from[name] = slot.Restart
			}
		}
		return errors.Join(err, sl.CRM.SetPrivate(ctx, ss.self, sl.Req.Attribute(attrPermanent), p.String()))
	}
}

// permanentOnStandby creates the slots, advances them to the primary's positions, and drops those that are no longer
// wanted.
func (sl *Manager) permanentOnStandby(ctx context.Context, ss *session) error {
	latest, err := sl.readLatest(ctx, attrPermanent, query.IsSlotName)
	ss.releaseXmin(ctx, func(string) bool { return false }) // left from this node's time as the primary
	wanted := sl.Conf.PermanentSlots
	if sl.Conf.RemotePrimary != "" { // no node of a standby site publishes positions
		wanted = nil
	}
	for _, name := range wanted {
		if latest.from[name] == 0 { // the primary may run PAF, and then nothing would advance the slot
			sl.State.Update(func(st *State) { st.Permanent.CheckSoon = true })
			continue
		}
		if failed := ss.keepOne(ctx, name, latest.from[name]); failed != nil {
			err = errors.Join(err, fmt.Errorf("%s: %w", name, failed))
		}
	}
	if sl.Conf.IsWrong(metadata.PermanentSlots) { // a name may be misspelled
		return err
	}
	return errors.Join(err, ss.dropUnwanted(ctx, wanted))
}

// dropUnwanted drops the copies of other slots than those that are wanted, because nothing would advance them.
func (ss *session) dropUnwanted(ctx context.Context, wanted []string) error {
	sl := ss.sl
	unwanted := action.Without(sl.State.Get().Permanent.Names, wanted...)
	if err := ss.dropInactive(ctx, unwanted, "it follows no slot of the primary any more"); err != nil {
		return err
	}
	for _, name := range unwanted {
		if !ss.slots.ByName[name].Active && !slices.Contains(sl.Conf.PermanentSlots, name) {
			sl.State.Update(func(st *State) { st.Permanent.Names = action.Without(st.Permanent.Names, name) })
		}
	}
	return nil
}

package slots

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/pg/logical"
	"pgsqlms/internal/pg/query"
	"pgsqlms/internal/pg/wal"
)

// copyCheckInterval is the time between two checks on a standby.
const copyCheckInterval = 10 * time.Second

// MonitorStandby prepares a streaming standby for its promotion, and lets PostgreSQL copy the primary's slots.
func (k *ConsumerKeeper) MonitorStandby(ctx context.Context, status query.Status) {
	if !k.Req.Recurring() || !status.Streams() ||
		system.Within(k.Host, k.State.Get().ConsumersCheckedAt, copyCheckInterval) {
		return
	}
	k.run(ctx, status, func(ctx context.Context, s *consumerSession) error {
		k.State.Update(func(st *ConsumersState) { st.ConsumersCheckedAt = k.Host.Now() })
		s.noteCopied()
		return errors.Join(s.awaitAll(ctx), s.dropReplaced(ctx), s.alignPrimary(ctx, status.Receiver.Timeline))
	})
}

// BeforePromotion prepares a standby that no monitor has prepared, such as a former primary that has not streamed
// since, or a closed one.
func (k *ConsumerKeeper) BeforePromotion(ctx context.Context, status query.Status) {
	k.run(ctx, status, func(ctx context.Context, s *consumerSession) error { return s.awaitAll(ctx) })
}

// awaitAll lists all other nodes, which is safe by any rule. The first monitor after the promotion shortens the list.
func (s *consumerSession) awaitAll(ctx context.Context) error {
	if !s.isNeeded() {
		return s.release(ctx)
	}
	return s.await(ctx, slotsOf(s.others))
}

// dropReplaced drops the slots from this node's time as the primary whose consumers have moved on to the present
// primary. While one exists, PostgreSQL's worker ends with an error, and does not copy it or the slots after it
// (synchronize_one_slot in slotsync.c). A slot that the primary lacks stays: it is all that is left of its consumer's
// position.
func (s *consumerSession) dropReplaced(ctx context.Context) error {
	own := slices.DeleteFunc(slices.Clone(s.found.Slots), func(slot logical.Slot) bool {
		// a slot that is made on a standby cannot have failover=true
		return !slot.Failover || slot.Synced || slot.Active
	})
	if len(own) == 0 {
		return nil
	}
	primary, err := s.DB.PrimarySlots(ctx)
	if err != nil {
		return fmt.Errorf("it is not known whether the primary has logical slot %s: %w", own[0].Name, err)
	}
	for _, slot := range own {
		if there, _ := primary.Slot(slot.Name); !there.Failover || !there.Valid {
			continue
		}
		s.Log.Infof("logical slot %s is dropped, so that PostgreSQL copies the primary's slot of that name", slot.Name)
		if err := s.conn.DropSlot(ctx, slot.Name); err != nil {
			return fmt.Errorf("%s: %w", slot.Name, err)
		}
	}
	return nil
}

// alignPrimary advances those slots of a new primary that are behind their copies here, because it had not copied the
// last position before its promotion. Until their consumers read again, PostgreSQL's worker ends with an error at such
// a copy (synchronize_one_slot in slotsync.c), and a copy cannot be dropped.
//
// The consumer has confirmed the copy's position, so it misses nothing. That holds only up to the beginning of the
// timeline: a later position may be one in WAL that the primary never had.
func (s *consumerSession) alignPrimary(ctx context.Context, timeline wal.Timeline) error {
	if timeline <= 1 || timeline == s.State.Get().ConsumersAlignedOn {
		return nil
	}
	copies, err := s.copiesBefore(timeline)
	if err == nil && len(copies) > 0 {
		err = s.advanceTo(ctx, copies)
	}
	switch {
	case errors.Is(err, logical.ErrNoPrimary), errors.Is(err, errInUse):
		return nil
	case err == nil:
		s.State.Update(func(st *ConsumersState) { st.ConsumersAlignedOn = timeline })
	}
	return err
}

// copiesBefore returns the valid copies whose positions are from before a timeline.
func (s *consumerSession) copiesBefore(timeline wal.Timeline) ([]logical.Slot, error) {
	copies := slices.DeleteFunc(slices.Clone(s.found.Slots), func(slot logical.Slot) bool {
		return !slot.Synced || !slot.Valid
	})
	if len(copies) == 0 {
		return nil, nil
	}
	history, err := s.DB.History(timeline)
	if err != nil || len(history.Ancestors) == 0 {
		return nil, err
	}
	begin := history.Ancestors[len(history.Ancestors)-1].End
	return slices.DeleteFunc(copies, func(slot logical.Slot) bool { return slot.Confirmed > begin }), nil
}

// errInUse means that a consumer reads a slot, and will probably advance it.
var errInUse = errors.New("the slot is in use")

// advanceTo advances the primary's slots to the positions of these copies.
func (s *consumerSession) advanceTo(ctx context.Context, copies []logical.Slot) (later error) {
	primary, err := s.DB.PrimarySlots(ctx)
	if err != nil {
		return fmt.Errorf("it is not known how far the primary's logical slot %s is: %w", copies[0].Name, err)
	}
	for _, here := range copies {
		switch there, _ := primary.Slot(here.Name); {
		case !there.Failover || !there.Valid || there.Confirmed == 0 || there.Confirmed >= here.Confirmed:
		case !there.Resting:
			later = errInUse
		default:
			s.Log.Infof("the primary's logical slot %s is advanced from %s to %s, which its consumer had confirmed",
				here.Name, there.Confirmed, here.Confirmed)
			if err := s.DB.AdvancePrimarySlot(ctx, here.Name, here.Confirmed); err != nil {
				return fmt.Errorf("%s: %w", here.Name, err)
			}
		}
	}
	return later
}

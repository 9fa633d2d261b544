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
		return errors.Join(s.awaitAll(ctx), s.dropReplaced(ctx))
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

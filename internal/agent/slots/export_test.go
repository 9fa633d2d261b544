package slots

import (
	"context"
	"time"

	"pgsqlms/internal/pg/query"
	"pgsqlms/internal/pg/wal"
)

// CheckNow does what a monitor does when a check is due, and returns the error that the monitor would log.
func (sl *Manager) CheckNow(ctx context.Context, status query.Status) error {
	if status.InRecovery {
		return sl.withSlots(ctx, sl.cascadeTask(status, sl.standbyTask))
	}
	return sl.withSlots(ctx, sl.primaryTask(status))
}

// MakeDue has the next monitor check the permanent slots.
func (sl *Manager) MakeDue() {
	sl.State.Update(func(st *State) { st.Permanent.CheckedAt = time.Time{} })
}

// Cascading returns the published positions on timeline 1 that a primary with these slots takes over.
func (sl *Manager) Cascading(ctx context.Context, slots query.MemberSlots) (map[string]wal.LSN, error) {
	found := map[string]wal.LSN{}
	return found, (&session{sl: sl, self: sl.Req.Node(), slots: slots}).addCascading(ctx, 1, found)
}

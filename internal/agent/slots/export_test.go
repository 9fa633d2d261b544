package slots

import (
	"context"
	"time"

	"pgsqlms/internal/pg"
)

// CheckNow does what a monitor does when a check is due, and returns the error that the monitor would log.
func (sl *Manager) CheckNow(ctx context.Context, status pg.Status) error {
	if status.InRecovery {
		return sl.withSlots(ctx, sl.cascadeTask(status, sl.standbyTask))
	}
	return sl.withSlots(ctx, sl.primaryTask(status))
}

// MakeDue has the next monitor check the permanent slots.
func (sl *Manager) MakeDue() {
	sl.state.Update(func(st *State) { st.Permanent.CheckedAt = time.Time{} })
}

package slots

import (
	"context"
)

func (sl *Manager) WithSlots(ctx context.Context, look slotsLook) error {
	return sl.withSlots(ctx, look)
}

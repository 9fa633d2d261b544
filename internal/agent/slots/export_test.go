package slots

import (
	"context"
)

func (sl *Manager) WithSlots(ctx context.Context, look Look) error {
	return sl.withSlots(ctx, look)
}

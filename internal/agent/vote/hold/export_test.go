package hold

import (
	"context"

	"pgsqlms/internal/pg/remote"
)

const (
	MaxRenewals          = maxRenewals
	MaxRenewalsWhileBusy = maxRenewalsWhileBusy
)

func (h *Holder) Expire(own Marker) { h.expire(own) }

func (h *Holder) IsCurrent(own Marker) bool { return h.isCurrent(own) }

func (h *Holder) AwaitPrimary(ctx context.Context) <-chan remote.Upstream { return h.awaitPrimary(ctx) }

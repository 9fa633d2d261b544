package hold

const (
	MaxRenewals              = maxRenewals
	MaxRenewalsWhilePromoted = maxRenewalsWhilePromoted
)

func (h *Holder) Expire(given Marker) { h.expire(given) }

func (h *Holder) IsCurrent(given Marker) bool { return h.isCurrent(given) }

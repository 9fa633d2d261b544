package vote

import (
	"context"

	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/wal"
)

// takeoverSkip is how many timeline numbers a site that takes over leaves to the other one. That may restart, and promote its last
// primary at the very same LSN. With the same number, too, nothing would tell the two timelines apart.
const takeoverSkip wal.Timeline = 10

// skipForTakeover returns the last timeline number that a promotion without a record skips. last is the highest one that is known
// to be in use. Without an answer it skips as for a takeover, which costs nothing but numbers.
func (v *Voter) skipForTakeover(ctx context.Context, self string, last wal.Timeline) wal.Timeline {
	ctx, cancel := timing.ForQuery(ctx)
	defer cancel()
	if _, announced, err := v.CRM.Private(ctx, self, crm.TakeoverAttribute(v.Req.Instance)); err == nil && !announced {
		return last
	}
	return last + takeoverSkip
}

package hold

import (
	"context"

	"pgsqlms/internal/agent/diverge"
	"pgsqlms/internal/pg"
)

// endUnlessLeft ends a promise after which no primary was met, and says whether it has. There may be one all the same, out of
// reach so far: if the record says that this node has left its log, the receiver stays halted. So it does
// as long as it could meet the primary of before.
func (h *Holder) endUnlessLeft(ctx context.Context, p Marker) bool {
	left := !p.Promoting && h.divergence.OnHoldExpired(ctx).Outcome == diverge.Diverged
	var oldAnswers, oldMay bool
	if !p.Promoting && !left {
		oldAnswers, oldMay = h.divergence.MayMeetOldPrimary(ctx)
	}
	switch {
	case !h.isCurrent(p):
	case left, oldAnswers, oldMay && !h.server.Replay.InProgress():
		p.Diverged = true
		_ = h.Write(p)
		h.endReplay(ctx)
	default:
		h.Release()
		return true
	}
	return false
}

// endReplay ends a server that still replays a log which may not be the new primary's, and says whether there was one. At the
// end of the replay its WAL receiver would connect, and confirm what it does not hold. The next start judges the instance.
func (h *Holder) endReplay(ctx context.Context) bool {
	if !h.server.Replay.InProgress() {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, Timeout)
	defer cancel()
	if err := h.db.Shutdown(ctx, pg.Immediate); err != nil {
		h.log.Warnf("the server that replays a diverged log cannot be ended: %v", err)
	}
	return true
}

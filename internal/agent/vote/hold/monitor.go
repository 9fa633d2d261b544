package hold

import (
	"context"

	"pgsqlms/internal/agent/diverge"
	"pgsqlms/internal/election"
	"pgsqlms/internal/pg"
)

// ReleaseOverdue is for every monitor, also of an instance that does not answer: it ends a promise
// that nobody has ended.
func (h *Holder) ReleaseOverdue(ctx context.Context) {
	if p, bound := h.Current(); bound && !p.Diverged && p.overdue(h.host) {
		if h.endUnlessLeft(ctx, p) {
			h.log.Warnf("the WAL receiver was halted for a vote, and no process has woken it: it goes on")
		}
	}
}

// RefuseDiverged is for the monitor of a standby whose WAL receiver is halted because it cannot
// follow the new primary.
func (h *Holder) RefuseDiverged(ctx context.Context) error {
	p, bound := h.Current()
	if !bound || !p.Diverged {
		return nil
	}
	v := h.divergence.WhileHalted(ctx)
	if v.Outcome == diverge.Diverged {
		return h.divergence.Report(ctx, v.Divergence)
	}
	if v.Outcome == diverge.Follows && p.overdue(h.host) { // until then there is nobody whom it could follow
		h.Release()
	}
	return nil
}

// HaltOnLeftTimeline halts a WAL receiver that is sent WAL from beyond the place at which the cluster has left its timeline, and
// says whether it was so. It has met the old primary after all: the monitors compare it with the new one.
func (h *Holder) HaltOnLeftTimeline(ctx context.Context, record *election.Record, status pg.Status) bool {
	if record == nil || status.Receiver.End == nil {
		return false
	}
	left, found := record.History.SwitchPoint(status.Receiver.Timeline)
	if !found || *status.Receiver.End <= left || h.Write(Marker{Since: h.host.Now(), Diverged: true}) != nil {
		return false
	}
	_, err := h.db.HaltReceiver(ctx)
	h.log.Warnf("this standby is sent WAL of timeline %d beyond %s, where the cluster has left it: its WAL receiver is halted", status.Receiver.Timeline, left)
	if err != nil {
		h.File().Remove() // the next monitor tries again
		h.log.Infof("the WAL receiver goes on: %v", err)
	}
	return true
}

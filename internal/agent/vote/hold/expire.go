package hold

import (
	"context"
	"time"

	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/crm"
)

// expire handles a hold that has run out without a new primary. It extends the hold while a promotion is in progress. Otherwise
// it withdraws the vote, and then ends the hold if that is safe. It leaves the hold of a later vote alone.
func (h *Holder) expire(own Marker) {
	ctx := context.Background() // the follower's has ended, and each step has its own timeout
	if !h.isCurrent(own) {
		return
	}
	if h.promotionInProgress(ctx, own.Renewals) {
		own.Since, own.Renewals = h.host.Now(), own.Renewals+1
		if h.handle(ctx, own.state(), own, promotionContinues).stored {
			return
		}
	}
	h.log.Infof("there is no new primary within %s of this node's vote: the vote is taken back", Timeout)
	h.ballots.Withdraw(ctx)
	time.Sleep(withdrawalDelay)
	if s, m := h.read(); h.isCurrent(own) {
		h.handle(ctx, s, m, expired)
	}
}

// promotionInProgress reports whether the record shows that another node's promotion has begun and not ended: the new primary
// may have much to replay. For a minute it is enough that the promotion began after this node's vote. After that, or without a
// vote, Pacemaker must show that node as promoted or promoting.
func (h *Holder) promotionInProgress(ctx context.Context, renewals int) bool {
	record, err := h.records.ReadBriefly(ctx)
	if err != nil || record == nil || len(record.Next) == 0 || renewals >= maxRenewalsWhilePromoted {
		return false
	}
	node := record.Next[len(record.Next)-1].Rule.Primary
	if node == h.req.Node() {
		return false
	}
	if renewals < maxRenewals {
		if votes, _ := h.ballots.PresentVotes(ctx, []string{h.req.Node()}); len(votes) > 0 && record.Serial > votes[0].Serial {
			return true
		}
	}
	ctx, cancel := context.WithTimeout(ctx, timing.AttrdTimeout)
	defer cancel()
	state, _ := h.crm.State(ctx)
	i, found := state.On(h.req.Instance, node)
	return found && !i.Failed && (i.Role == crm.RolePromoted || i.Pending == crm.Promoting)
}

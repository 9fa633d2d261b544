package hold

import (
	"context"
	"time"

	"pgsqlms/internal/agent/score"
	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/command"
	"pgsqlms/internal/crm"
)

// expire handles a hold that has run out without a new primary. It extends the hold while a promotion is under way. Otherwise
// it withdraws the vote, and then ends the hold if that is safe. It leaves the hold of a later vote alone.
func (h *Holder) expire(own Marker) {
	ctx := command.WithMaxTimeout(context.Background(), Timeout) // the follower's has ended, and each step has its own timeout
	if m, current := h.reread(own); !current || h.extendForPromotion(ctx, m) {
		return
	}
	h.Log.Infof("there is no new primary within %s of this node's vote, and no promotion is under way: the vote is taken back", Timeout)
	h.Ballots.Withdraw(ctx)
	time.Sleep(withdrawalDelay)
	if s, m := h.read(); h.isCurrent(own) {
		h.handle(ctx, s, m, expired)
	}
}

// reread returns the marker as it is now, and whether it is still that of m's hold. The state of a hold can change.
func (h *Holder) reread(m Marker) (now Marker, current bool) {
	now, held := h.Current()
	return now, held && now.Since.Equal(m.Since)
}

// overdueShare is the share of a monitor's time for the questions about a promotion. The follower has no deadline.
const overdueShare = 0.3

// extendForPromotion extends a hold if a promotion is under way. It also returns true if another process has replaced the hold meanwhile.
func (h *Holder) extendForPromotion(ctx context.Context, m Marker) bool {
	asking, cancel := timing.Part(ctx, overdueShare)
	defer cancel()
	underWay := h.promotionUnderWay(asking, m)
	m, current := h.reread(m) // this node may have been told to promote meanwhile
	if !current {
		return true
	}
	m.Since, m.Renewals = h.Host.Now(), m.Renewals+1
	return underWay && h.handle(ctx, m.state(), m, promotionContinues).stored
}

// promotionUnderWay reports whether the promotion for which this node has voted may still come to an end. Any time can pass before it
// begins, and the new primary may have much to replay after that.
//
// For a minute it is enough that the record shows another node's promotion from after this node's vote, or that Pacemaker does not
// answer. Otherwise Pacemaker must show that promotion, or be about to begin one.
func (h *Holder) promotionUnderWay(ctx context.Context, m Marker) bool {
	if m.Renewals >= maxRenewalsWhileBusy {
		return false
	}
	begun, afterVote := h.begunPromotion(ctx)
	if afterVote && m.Renewals < maxRenewals {
		return true
	}
	s, err := h.CRM.State(ctx)
	if i, found := s.On(h.Req.Instance, begun); begun != "" && found && !i.Failed && (i.Role == crm.RolePromoted || i.Pending == crm.Promoting) {
		return true
	}
	if m.state() != Halted {
		return false
	}
	due := false
	if err == nil {
		due, err = h.promotionDue(ctx, s)
	}
	return (due || err != nil) && m.Renewals < maxRenewals || due && len(s.UnderWay("")) > 0
}

// begunPromotion returns the other node whose promotion the record shows as begun and not ended, if any, and whether that was after this
// node's vote. The record is stored, so that the hold outlasts the return of an older CIB.
func (h *Holder) begunPromotion(ctx context.Context) (node string, afterVote bool) {
	record, err := h.Records.ReconcileBriefly(ctx)
	if err != nil || record == nil || len(record.Next) == 0 || record.LastToldToPromote() == h.Req.Node() {
		return "", false
	}
	votes, _ := h.Ballots.PresentVotes(ctx, []string{h.Req.Node()})
	return record.LastToldToPromote(), len(votes) > 0 && record.Serial > votes[0].Serial
}

// promotionDue reports whether Pacemaker has no primary, and can promote a running standby.
func (h *Holder) promotionDue(ctx context.Context, s crm.State) (bool, error) {
	if !s.Quorum || s.Maintenance || len(s.Primaries(h.Req.Instance)) > 0 {
		return false, nil
	}
	scores, err := h.CRM.Scores(ctx, h.Req.Instance, s.NotStopped(h.Req.Instance))
	return score.AnyPromotable(scores), err
}

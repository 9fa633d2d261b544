package ballot

import (
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"pgsqlms/internal/agent/judge"
	"pgsqlms/internal/agent/parallel"
	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/sys/runner"
)

// voteThenBallot is the order in which the two attributes are deleted. Example: n3 deletes its ballot first, and is
// killed. The position that remains would pass for a vote of PAF's, and count without a serial.
var voteThenBallot = []string{attrVote, attrBallot}

// Withdraw deletes this node's vote, and reports whether it could. A vote must go before its node confirms more WAL,
// and when its instance is stopped. Example: n2 votes the highest LSN, and is stopped. If the vote stayed, the election
// would choose n2, which cannot be promoted.
//
// Withdraw also deletes the count of unanswered monitors, which does not apply to the next server. A failure is only
// logged, since it must not fail a stop.
func (b *Box) Withdraw(ctx context.Context) bool {
	self := b.Req.Node()
	if self == "" {
		return false
	}
	ctx, cancel := runner.WithTimeout(ctx, timing.WithdrawTimeout)
	defer cancel()
	err := parallel.Each([][]string{voteThenBallot, {judge.AttrMisses}}, func(names []string) error {
		for _, name := range names {
			if err := b.CRM.DeletePrivate(ctx, self, b.Req.Attribute(name)); err != nil {
				return err
			}
		}
		return nil
	})
	if err != nil {
		b.Log.Infof("the vote of this node could not be taken back: %v", err)
	}
	return err == nil
}

// EndCandidacy withdraws an unprompted vote, and ends this node's LSN request to stopped standbys. It is for a standby
// that streams again.
//
// Example: n3 sees no primary, and votes LSN 100 in a monitor. But n1 still runs, so n3 streams again, and confirms
// LSN 200. The serial has not changed, so the old vote would count when n1 is lost, and n2 could win with LSN 150.
func (b *Box) EndCandidacy(ctx context.Context) {
	stillPublished := b.State.Get().Voted && !b.Withdraw(ctx) // then the next monitor tries again
	b.State.Update(func(m *State) { m.Voted, m.LSNRequestedAt = stillPublished, time.Time{} })
}

// ScheduleCleanup makes one of the primary's next monitors delete the published votes.
func (b *Box) ScheduleCleanup() { b.State.Update(func(m *State) { m.CleanupDue = true }) }

// CleanUp deletes the votes of the last promotion, and the permanent scores that PAF has left. After a failure, a later
// monitor tries again with the nodes that are there then. A value that stays meanwhile is harmless, because the next
// promotion is on a higher timeline.
//
// The cleanup is scheduled again whenever a node appears. Example: n3 was the primary under PAF, and is down during the
// migration. When it joins, it still has the permanent score of a primary.
func (b *Box) CleanUp(ctx context.Context) {
	m := b.State.Get()
	if !m.CleanupDue || system.Within(b.Host, m.CleanupTimedOutAt, timing.VerifyInterval) {
		return
	}
	private := b.DeleteVotes(ctx)
	permanent := b.Scores.DeletePermanent(ctx)
	if err := errors.Join(private, permanent); err != nil {
		b.Log.Infof("the votes of the last promotion could not be taken back: %v", err)
		if ctx.Err() != nil { // starting so many programs in every monitor would keep a busy machine busy
			b.State.Update(func(m *State) { m.CleanupTimedOutAt = b.Host.Now() })
		}
		return
	}
	b.State.Update(func(m *State) { m.CleanupDue = false })
}

// DeleteVotes deletes the votes and the shutdown LSNs of all nodes. Only a primary may call it.
func (b *Box) DeleteVotes(ctx context.Context) error {
	return parallel.Each([][]string{voteThenBallot, {attrShutdown}}, func(names []string) (err error) {
		for _, name := range names {
			values, readErr := b.CRM.PrivateOfAll(ctx, b.Req.Attribute(name))
			err = errors.Join(err, readErr)
			for _, node := range slices.Sorted(maps.Keys(values)) {
				err = errors.Join(err, b.CRM.DeletePrivate(ctx, node, b.Req.Attribute(name)))
			}
		}
		return err
	})
}

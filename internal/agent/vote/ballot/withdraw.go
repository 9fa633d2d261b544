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
	"pgsqlms/internal/command"
)

// voteThenBallot is the order in which the two attributes are deleted: a vote without its ballot would pass for PAF's.
var voteThenBallot = []string{attrVote, attrBallot}

// Withdraw deletes this node's vote, and reports whether it could: a stopped instance cannot be promoted, and must not be
// nominated. It also deletes the count of unanswered monitors, which does not apply to the next server. A failure is only
// logged, since it must not fail a stop.
func (b *Box) Withdraw(ctx context.Context) bool {
	self := b.Req.Node()
	if self == "" {
		return false
	}
	ctx, cancel := command.WithTimeout(ctx, timing.WithdrawTimeout)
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

// EndCandidacy withdraws an unprompted vote, and ends this node's LSN request to stopped standbys.
func (b *Box) EndCandidacy(ctx context.Context) {
	voted := b.State.Get().Voted && !b.Withdraw(ctx)
	b.State.Update(func(m *State) { m.Voted, m.LSNRequestedAt = voted, time.Time{} })
}

// ScheduleCleanup makes one of the primary's next monitors delete the published votes.
func (b *Box) ScheduleCleanup() { b.State.Update(func(m *State) { m.CleanupDue = true }) }

// CleanUp deletes the votes of the last promotion, and the permanent scores that PAF has left. After a failure, a later
// monitor tries again with the nodes that are there then. A value that stays meanwhile is harmless, because the next promotion
// is on a higher timeline. A node that was down still has PAF's score when it joins, perhaps the primary's, so the cleanup is
// scheduled again whenever a node appears.
func (b *Box) CleanUp(ctx context.Context) {
	m := b.State.Get()
	if !m.CleanupDue || system.Within(b.Host, m.CleanupTimedOutAt, timing.VerifyInterval) {
		return
	}
	private := parallel.Each([][]string{voteThenBallot, {attrShutdown}}, func(names []string) (err error) {
		for _, name := range names {
			values, readErr := b.CRM.PrivateOfAll(ctx, b.Req.Attribute(name))
			err = errors.Join(err, readErr)
			for _, node := range slices.Sorted(maps.Keys(values)) {
				err = errors.Join(err, b.CRM.DeletePrivate(ctx, node, b.Req.Attribute(name)))
			}
		}
		return err
	})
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

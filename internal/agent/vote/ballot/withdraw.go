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

// Withdraw deletes this node's vote, and reports whether it could: a stopped instance cannot be promoted, and must not be
// nominated. It also deletes the count of unanswered monitors, which does not apply to the next server. A failure is only
// logged, since it must not fail a stop.
func (b *Box) Withdraw(ctx context.Context) bool {
	self := b.req.Node()
	if self == "" {
		return false
	}
	ctx, cancel := command.WithTimeout(ctx, timing.WithdrawTimeout)
	defer cancel()
	err := parallel.Each([][]string{{attrVote, attrBallot}, {judge.AttrMisses}}, func(names []string) error {
		for _, name := range names { // a vote without its ballot would pass for PAF's
			if err := b.crm.DeletePrivate(ctx, self, b.req.Attribute(name)); err != nil {
				return err
			}
		}
		return nil
	})
	if err != nil {
		b.log.Infof("the vote of this node could not be taken back: %v", err)
	}
	return err == nil
}

// EndCandidacy withdraws an unprompted vote, and ends this node's LSN request to stopped standbys.
func (b *Box) EndCandidacy(ctx context.Context) {
	voted := b.state.Get().Voted && !b.Withdraw(ctx)
	b.state.Update(func(m *State) { m.Voted, m.LSNRequestedAt = voted, time.Time{} })
}

// ScheduleCleanup makes one of the primary's next monitors delete the published votes.
func (b *Box) ScheduleCleanup() { b.state.Update(func(m *State) { m.CleanupDue = true }) }

// CleanUp deletes the votes of the last promotion, and the permanent scores that PAF has left. After a failure, a later
// monitor tries again with the nodes that are there then. A value that stays meanwhile is harmless, because the next promotion
// is on a higher timeline. A node that was down still has PAF's score when it joins, perhaps the primary's, so the cleanup is
// scheduled again whenever a node appears.
func (b *Box) CleanUp(ctx context.Context) {
	m := b.state.Get()
	if !m.CleanupDue || system.Within(b.host, m.CleanupTimedOutAt, timing.VerifyInterval) {
		return
	}
	private := parallel.Each([][]string{{attrVote, attrBallot}, {attrShutdown}}, func(names []string) (err error) {
		for _, name := range names { // a vote without its ballot would pass for PAF's
			values, readErr := b.crm.PrivateOfAll(ctx, b.req.Attribute(name))
			err = errors.Join(err, readErr)
			for _, node := range slices.Sorted(maps.Keys(values)) {
				err = errors.Join(err, b.crm.DeletePrivate(ctx, node, b.req.Attribute(name)))
			}
		}
		return err
	})
	permanent := b.scores.DeletePermanent(ctx)
	if err := errors.Join(private, permanent); err != nil {
		b.log.Infof("the votes of the last promotion could not be taken back: %v", err)
		if ctx.Err() != nil { // starting so many programs in every monitor would keep a busy machine busy
			b.state.Update(func(m *State) { m.CleanupTimedOutAt = b.host.Now() })
		}
		return
	}
	b.state.Update(func(m *State) { m.CleanupDue = false })
}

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
)

// Withdraw takes this node's vote back, and says whether it could: an instance that is
// down cannot be promoted, and must not be nominated. Nor are its monitors' misses those
// of the next. A failure is no reason to fail a stop.
func (b *Box) Withdraw(ctx context.Context) bool {
	self := b.req.Node()
	if self == "" {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, timing.WithdrawTimeout)
	defer cancel()
	err := parallel.Each([]string{attrVote, attrBallot, judge.AttrMisses}, func(name string) error {
		return b.crm.DeletePrivate(ctx, self, b.req.Attribute(name))
	})
	if err != nil {
		b.log.Infof("the vote of this node could not be taken back: %v", err)
	}
	return err == nil
}

// EndCandidacy takes back a vote of this node's own accord, and ends its request to stopped standbys.
func (b *Box) EndCandidacy(ctx context.Context) {
	voted := b.state.Get().Voted && !b.Withdraw(ctx)
	b.state.Update(func(m *State) { m.Voted, m.LSNRequestedAt = voted, time.Time{} })
}

// ScheduleCleanup has one of the primary's next monitors delete the published votes.
func (b *Box) ScheduleCleanup() { b.state.Update(func(m *State) { m.CleanupDue = true }) }

// CleanUp deletes what was published for the last promotion, and scores that PAF left
// for ever. What could not be deleted is tried again by a later monitor, of the nodes
// that are there then. A value that stays meanwhile is harmless: the next promotion is on
// a higher timeline. A node that was off meanwhile has its score of PAF's when it joins,
// perhaps the primary's: so all of it is done again where learn sees a node appear.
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
		if ctx.Err() != nil { // so many programs with each monitor would keep a busy machine busy
			b.state.Update(func(m *State) { m.CleanupTimedOutAt = b.host.Now() })
		}
		return
	}
	b.state.Update(func(m *State) { m.CleanupDue = false })
}

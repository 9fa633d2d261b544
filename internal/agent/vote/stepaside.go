package vote

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"pgsqlms/internal/agent/action"
	"pgsqlms/internal/agent/parallel"
	"pgsqlms/internal/election"
	"pgsqlms/internal/failpoint"
)

// yieldToBetterCandidate hands the promotion over to a node that holds more, before it begins. A
// promotion that is refused has failed: Pacemaker stops and starts the instance, and
// only then promotes the other one. When a score changes while notifications are under
// way it breaks the transition off and computes another (Transient attribute change),
// and nothing has failed. A vote may still be one from before this transition, or be
// missing: then the promotion begins, and has the last word.
func (vt *Voter) yieldToBetterCandidate(ctx context.Context, self string, t election.Transition) error {
	voters := action.Without(t.Voters, self)
	if len(voters) == 0 {
		return nil
	}
	var told evidence
	var me election.Vote
	var record *election.Record
	err := parallel.Beside(
		func() { told = vt.gatherWith(ctx, self, t, vt.ballots.EarlyVotes) },
		func() (err error) { me, record, err = vt.ballots.OwnVote(ctx, self); return err })
	if err == nil && told.asked == nil && len(told.votes) < len(voters) { // it has taken its time itself
		told.votes, told.asked = vt.ballots.EarlyVotes(ctx, voters)
	}
	if told.hangs() {
		vt.banPromotion(ctx)
	}
	if err = cmp.Or(err, told.asked); err != nil || len(told.votes) < len(voters) {
		return err
	}
	q, err := vt.question(ctx, me, record, t, told)
	if err != nil {
		return err
	}
	o := election.Decide(q)
	if len(o.Replaying) > 0 && !slices.Contains(o.Replaying, self) {
		vt.status.ShowText(ctx, o.String())
		return errors.Join(vt.scores.Suspend(ctx, self), vt.scores.Await(ctx, self, election.ScoreBannedHeld))
	}
	if o.Winner == "" || o.Winner == self {
		return nil
	}
	if o.AlreadyPrimary {
		vt.log.Infof("%s: stepping aside before the promotion begins", o)
	} else {
		vt.log.Infof("%s holds more WAL (%s) than this node (%s): stepping aside before the promotion begins",
			o.Winner, action.FormatPosition(o.Position), action.FormatPosition(me.Position))
	}
	failpoint.Hit("notify-aside")
	if err := vt.scores.PreferWinner(ctx, o.Winner, self, election.ScoreFirstStart); err != nil {
		return err
	}
	return errors.Join(vt.scores.Await(ctx, o.Winner, election.ScoreBest), vt.scores.Await(ctx, self, election.ScoreFirstStart))
}

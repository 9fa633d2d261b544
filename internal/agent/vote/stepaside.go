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

// yieldToBetterCandidate hands the promotionEntry over to a node that holds more, before it begins. A
// promotionEntry that is refused has failed: Pacemaker stops and starts the instance, and
// only then promotes the other one. When a score changes while notifications are under
// way it breaks the transition off and computes another (Transient attribute change),
// and nothing has failed. A vote may still be one from before this transition, or be
// missing: then the promotionEntry begins, and has the last word.
func (v *Voter) yieldToBetterCandidate(ctx context.Context, self string, t election.Transition) error {
	voters := action.Without(t.Voters, self)
	if len(voters) == 0 {
		return nil
	}
	var e evidence
	var me election.Vote
	var record *election.Record
	err := parallel.Beside(
		func() { e = v.gatherWith(ctx, self, t, v.ballots.EarlyVotes) },
		func() (err error) { me, record, err = v.ballots.OwnVote(ctx, self); return err })
	if err == nil && e.votesErr == nil && len(e.votes) < len(voters) { // it has taken its time itself
		e.votes, e.votesErr = v.ballots.EarlyVotes(ctx, voters)
	}
	if e.attrdHangs() {
		v.banPromotion(ctx)
	}
	if err = cmp.Or(err, e.votesErr); err != nil || len(e.votes) < len(voters) {
		return err
	}
	q, err := v.question(ctx, me, record, t, e)
	if err != nil {
		return err
	}
	o := election.Decide(q)
	if len(o.Replaying) > 0 && !slices.Contains(o.Replaying, self) {
		v.status.ShowText(ctx, o.String())
		return errors.Join(v.scores.Suspend(ctx, self), v.scores.Await(ctx, self, election.ScoreBannedHeld))
	}
	if o.Winner == "" || o.Winner == self {
		return nil
	}
	if o.AlreadyPrimary {
		v.log.Infof("%s: stepping aside before the promotion begins", o)
	} else {
		v.log.Infof("%s holds more WAL (%s) than this node (%s): stepping aside before the promotion begins",
			o.Winner, action.FormatPosition(o.Position), action.FormatPosition(me.Position))
	}
	failpoint.Hit("notify-aside")
	if err := v.scores.PreferWinner(ctx, o.Winner, self, election.ScoreFirstStart); err != nil {
		return err
	}
	return errors.Join(v.scores.Await(ctx, o.Winner, election.ScoreBest), v.scores.Await(ctx, self, election.ScoreFirstStart))
}

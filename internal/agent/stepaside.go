package agent

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"pgsqlms/internal/election"
	"pgsqlms/internal/failpoint"
)

// earlyWait is how long votes are waited for before a promotion begins. They are given
// at the same time, by notifications that Pacemaker waits for anyway, in some tens of
// milliseconds; but a cluster under load runs one notification after the other
// (load-threshold), and then the others' may come after this one.
const earlyWait = 400 * time.Millisecond

// yieldToBetterCandidate hands the promotion over to a node that holds more, before it begins. A
// promotion that is refused has failed: Pacemaker stops and starts the instance, and
// only then promotes the other one. When a score changes while notifications are under
// way it breaks the transition off and computes another (Transient attribute change),
// and nothing has failed. A vote may still be one from before this transition, or be
// missing: then the promotion begins, and has the last word.
func (vt *electionVoter) yieldToBetterCandidate(ctx context.Context, self string, t election.Transition) error {
	voters := without(t.Voters, self)
	if len(voters) == 0 {
		return nil
	}
	var told evidence
	var me election.Vote
	var record *election.Record
	err := sideBySide(
		func() { told = vt.gatherWith(ctx, self, t, vt.ballots.earlyVotes) },
		func() (err error) { me, record, err = vt.ballots.ownVote(ctx, self); return err })
	if err == nil && told.asked == nil && len(told.votes) < len(voters) { // it has taken its time itself
		told.votes, told.asked = vt.ballots.earlyVotes(ctx, voters)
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
		vt.status.showText(ctx, o.String())
		return errors.Join(vt.scores.suspend(ctx, self), vt.scores.await(ctx, self, election.ScoreBannedHeld))
	}
	if o.Winner == "" || o.Winner == self {
		return nil
	}
	if o.Reigns {
		vt.log.Infof("%s: stepping aside before the promotion begins", o)
	} else {
		vt.log.Infof("%s holds more WAL (%s) than this node (%s): stepping aside before the promotion begins",
			o.Winner, formatPosition(o.Position), formatPosition(me.Position))
	}
	failpoint.Hit("notify-aside")
	if err := vt.scores.preferWinner(ctx, o.Winner, self, election.ScoreFirstStart); err != nil {
		return err
	}
	return errors.Join(vt.scores.await(ctx, o.Winner, election.ScoreBest), vt.scores.await(ctx, self, election.ScoreFirstStart))
}

// earlyVotes waits for the votes of all nodes. If one is still missing when the time is over, it returns none.
func (bl *ballotBox) earlyVotes(ctx context.Context, nodes []string) (votes []election.Vote, err error) {
	began := time.Now()
	wait, cancel := context.WithTimeout(ctx, attrdTimeout)
	defer cancel()
	err = poll(wait, attrdPollInterval, func() (bool, error) {
		found, missing, err := bl.votesOf(wait, nodes, true)
		if votes = inOrder(nodes, found); len(missing) > 0 {
			votes = nil
		}
		return len(missing) == 0 || time.Since(began) > earlyWait, err
	})
	return votes, err
}

// await waits until a score stands in the CIB: by then Pacemaker's coordinator has
// heard of it, or is about to. Should it fire the promotion all the same, that is refused.
func (sc *scoreKeeper) await(ctx context.Context, node string, score int) error {
	ctx, cancel := context.WithTimeout(ctx, attrdTimeout)
	defer cancel()
	return poll(ctx, attrdPollInterval, func() (bool, error) {
		stored, ok, err := sc.crm.StoredScore(ctx, node, sc.req.Instance)
		return ok && stored == score, err
	})
}

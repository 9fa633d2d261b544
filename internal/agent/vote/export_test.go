package vote

import (
	"context"

	"pgsqlms/internal/election"
	"pgsqlms/internal/pg/query"
	"pgsqlms/internal/pg/wal"
)

var ErrVotesChanged = errVotesChanged

func (v *Voter) CheckNoNewWAL(
	ctx context.Context, me election.Vote, votes []election.Vote, record *election.Record,
) error {
	return v.checkNoNewWAL(ctx, me, votes, record)
}

func (v *Voter) Decide(
	ctx context.Context, me election.Vote, record *election.Record, t election.Transition, e evidence,
) ([]election.Vote, error) {
	a, err := v.decide(ctx, me, record, t, e)
	return a.votes, err
}

func (v *Voter) RefuseLivePrimary(ctx context.Context, me election.Vote, last *election.Record) error {
	return v.refuseLivePrimary(ctx, me, nil, last, query.Status{})
}

func (v *Voter) Gather(ctx context.Context, self string, t election.Transition) evidence {
	return v.gather(ctx, self, t)
}

func (v *Voter) NominateAmong(
	ctx context.Context, vacancy election.Vacancy, scores map[string]int,
) (Nomination, error) {
	return v.nominateAmong(ctx, vacancy, scores)
}

func (v *Voter) CheckVotesUnchanged(ctx context.Context, q election.Question) error {
	o := election.DecideToPromote(q)
	return v.checkVotesUnchanged(ctx, approval{
		me: q.Candidate, votes: q.Others, lost: election.Loss{Settled: o.Settled}, question: q,
	})
}

func (v *Voter) ChooseNumbers(
	ctx context.Context, me election.Vote, votes []election.Vote, r *election.Record,
) (election.Term, wal.Timeline) {
	return v.ChooseNumbersAfter(ctx, election.Question{Candidate: me, Others: votes, Record: r})
}

// ChooseNumbersAfter is ChooseNumbers for the winner of an election.
func (v *Voter) ChooseNumbersAfter(ctx context.Context, q election.Question) (election.Term, wal.Timeline) {
	return v.numbering(ctx, approval{me: q.Candidate, votes: q.Others, question: q}, q.Record).Choose()
}

func (v *Voter) CheckConsent(
	ctx context.Context, r *election.Record, self string, known map[string]election.StoredSummary,
) error {
	return v.checkConsent(ctx, r, self, nil, known)
}

// DecideAndRecord is a promotion from its decision to its record, by the lists of the request.
func (v *Voter) DecideAndRecord(
	ctx context.Context, me election.Vote, record *election.Record, next election.Record,
	known map[string]election.StoredSummary,
) error {
	t := v.Req.Transition()
	e := v.gather(ctx, me.Node, t)
	e.known = known
	a, err := v.decide(ctx, me, record, t, e)
	if err != nil {
		return err
	}
	return v.recordAndRecheck(ctx, a, next.Next[0].Rule, record, next, known)
}

func (v *Voter) YieldToBetterCandidate(ctx context.Context) error {
	return v.yieldToBetterCandidate(ctx, v.Req.Node(), v.Req.Transition())
}

package vote

import (
	"context"

	"pgsqlms/internal/election"
)

var ErrVotesGone = errVotesGone

func (vt *Voter) CheckNoNewWAL(ctx context.Context, me election.Vote, votes []election.Vote, record *election.Record) error {
	return vt.checkNoNewWAL(ctx, me, votes, record)
}

func (vt *Voter) Decide(ctx context.Context, me election.Vote, record *election.Record, t election.Transition, told evidence) ([]election.Vote, error) {
	return vt.decide(ctx, me, record, t, told)
}

func (vt *Voter) Gather(ctx context.Context, self string, t election.Transition) evidence {
	return vt.gather(ctx, self, t)
}

func (vt *Voter) NominateAmong(ctx context.Context, v election.Vacancy, scores map[string]int) (Nomination, error) {
	return vt.nominateAmong(ctx, v, scores)
}

func (vt *Voter) VotesStand(ctx context.Context, votes []election.Vote) error {
	return vt.votesStand(ctx, votes)
}

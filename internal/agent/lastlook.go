package agent

import (
	"context"
	"errors"
	"slices"

	"pgsqlms/internal/election"
)

// checkNoNewWAL is the winner's last look before it is promoted: whether anybody has sent WAL since the
// vote. Fencing was reported by then, so who sends it says that
// this was not true; and two primaries are worse than none.
func (vt *electionVoter) checkNoNewWAL(ctx context.Context, me election.Vote, votes []election.Vote, record *election.Record) error {
	if vt.req.transition().Kind == election.Switchover {
		return nil
	}
	s, err := vt.server.walPosition(ctx)
	if err != nil {
		return reasonOwnVote.Because(err)
	}
	if s.End.Compare(me.Position) > 0 {
		return vt.giveUp(ctx, reasonMoved.With(formatPosition(me.Position), formatPosition(s.End)))
	}
	if isBack(record, me, votes) {
		return nil // what waits to be read is its server's refusal, or this node's own word by way of the virtual IP
	}
	from, err := vt.db.StillSent()
	if err != nil {
		vt.log.Infof("it cannot be told whether the old primary still sends WAL: %v", err)
	}
	if from != "" && !vt.sentByStandby(ctx, from) {
		return vt.giveUp(ctx, reasonStillSends.With(from))
	}
	return nil
}

// isBack says that the last primary is a standby again: another one, or this node itself.
func isBack(record *election.Record, me election.Vote, votes []election.Vote) bool {
	return record.HasVoted(append(slices.Clone(votes), me))
}

// giveUp leaves everything to the old primary, which lives: this node's WAL receiver goes on,
// and nobody is promoted before the standbys find that there is no primary.
func (vt *electionVoter) giveUp(ctx context.Context, why error) error {
	vt.status.showText(ctx, why.Error())
	if err := vt.scores.suspend(ctx, vt.req.knownName()); err != nil {
		vt.log.Warnf("Pacemaker may try the same promotion again: %v", err)
	}
	vt.receiver.release()
	return why
}

// sentByStandby says whether the server at an address, to which this standby is connected, is one
// itself: it passes on what it had received.
func (vt *electionVoter) sentByStandby(ctx context.Context, address string) bool {
	ctx, cancel := context.WithTimeout(ctx, attrdTimeout)
	defer cancel()
	standby, err := vt.db.SenderIsStandby(ctx, address)
	if err != nil {
		vt.log.Infof("the server at %s does not say whether it is a standby: %v", address, err)
	}
	return err == nil && standby
}

var errVotesGone = errors.New("another node has taken back the vote that it gave, or has given another one")

// votesStand asks for the votes once more, when the record says that this promotion has begun. Who has
// taken back its vote before that may have confirmed more to the old primary; who looks at the record
// later goes on with its promise.
func (vt *electionVoter) votesStand(ctx context.Context, votes []election.Vote) error {
	votes = slices.DeleteFunc(slices.Clone(votes), func(v election.Vote) bool { return v.Replays || v.Witness }) // it receives nothing
	if vt.req.transition().Kind == election.Switchover || len(votes) == 0 {
		return nil
	}
	var nodes []string
	for _, v := range votes {
		nodes = append(nodes, v.Node)
	}
	present, err := vt.ballots.presentVotes(ctx, nodes)
	if err != nil {
		return reasonVotes.Because(err)
	}
	same := func(a, b election.Vote) bool { return a.Node == b.Node && a.Ballot() == b.Ballot() }
	if !slices.EqualFunc(votes, present, same) {
		return reasonVotes.Because(errVotesGone)
	}
	return nil
}

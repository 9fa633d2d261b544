package vote

import (
	"context"
	"slices"
	"sync"

	"pgsqlms/internal/agent/action"
	"pgsqlms/internal/election"
	"pgsqlms/internal/pg"
	"pgsqlms/internal/wal"
)

// evidence is what other nodes have e, for a promotionEntry to be judged by.
type evidence struct {
	votes    []election.Vote
	votesErr error // what went wrong with the votes

	offline []election.Vote // stopped standbys that this node has summoned

	known map[string]election.Knowledge // what the nodes have stored; nil where that could not be votesErr

	// Where the WAL of each demoted primary ended, by now.
	ends    map[string]wal.Position
	endsErr error
}

// gather asks for what does not hang on what this node holds.
func (v *Voter) gather(ctx context.Context, self string, t election.Transition) (e evidence) {
	votes := v.ballots.Votes
	if t.Kind == election.Switchover { // where nobody has to vote
		votes = v.ballots.PresentTimelines
	}
	return v.gatherWith(ctx, self, t, votes)
}

func (v *Voter) gatherWith(ctx context.Context, self string, t election.Transition, votes func(context.Context, []string) ([]election.Vote, error)) (e evidence) {
	var running sync.WaitGroup
	running.Go(func() { e.ends, e.endsErr = v.ballots.ShutdownLSNs(ctx) })
	running.Go(func() {
		if known, err := v.records.Published(ctx); err == nil {
			e.known = known
		}
	})
	running.Go(func() { // without them the election waits
		e.offline, _ = v.ballots.OfflineVotes(ctx, self, append([]string{t.OldPrimary}, t.Voters...))
	})
	e.votes, e.votesErr = votes(ctx, action.Without(t.Voters, self))
	running.Wait()
	return e
}

// attrdHangs says whether no vote is known because this node's own attribute manager attrdHangs. One that refuses a connection is
// only being started again.
func (e evidence) attrdHangs() bool { return pg.IsTimeout(e.votesErr) }

// voteAtShutdown is the vote of an old primary that has published where its WAL ends, on the candidate's timeline.
func (e evidence) voteAtShutdown(node string, me election.Vote) election.Vote {
	v := election.Vote{Node: node, Position: e.ends[node], History: me.History, Serial: me.Serial, Witness: true}
	if k, found := e.known[node]; found {
		v.Knowledge = &k
	}
	return v
}

// maxShutdownRecordSize is more bytes than the record of a shutdown checkpoint takes, with the header of a page in between.
const maxShutdownRecordSize = 256

// stoppedPrimary is the vote of the record's primary after a handover whose transition was begun anew: Pacemaker names no old
// primary then. It counts until another promotionEntry has begun, and not if the candidate holds WAL from after that shutdown, as
// when somebody has started the old primary by hand. Nor while another of its candidates is silent: it is summoned then.
func (e evidence) stoppedPrimary(me election.Vote, record *election.Record, running []string) (election.Vote, bool) {
	if record == nil || len(record.Next) > 0 || slices.Contains(running, record.Node) {
		return election.Vote{}, false
	}
	end, k := e.ends[record.Node], e.known[record.Node]
	valid := k.Prefers(me.Node, e.votes) && k.Version.Serial == record.Serial &&
		end.Timeline == record.History.Timeline && end.Timeline == me.Position.Timeline && me.Position.LSN < end.LSN+maxShutdownRecordSize
	return e.voteAtShutdown(record.Node, me), valid
}

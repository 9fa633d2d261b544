package vote

import (
	"context"
	"slices"
	"sync"

	"pgsqlms/internal/agent/action"
	"pgsqlms/internal/agent/parallel"
	"pgsqlms/internal/election"
	"pgsqlms/internal/pg/query"
	"pgsqlms/internal/wal"
)

// evidence is what the other nodes have published, and by which a promotion is decided.
type evidence struct {
	votes    []election.Vote
	votesErr error // why the votes could not be read

	offline []election.Vote // the answers of stopped standbys to this node's LSN request

	known map[string]election.StoredSummary // what the nodes have stored, as read for this node's own vote; nil if that has failed

	// The shutdown LSNs that demoted primaries have published so far.
	ends    map[string]wal.Position
	endsErr error
}

// gather reads the evidence for a promotion, except for known. It does not depend on this node's WAL, so it can run beside
// awaitOwnVote.
func (v *Voter) gather(ctx context.Context, self string, t election.Transition) (e evidence) {
	votes := v.Ballots.Votes
	if t.Kind == election.Switchover { // where nobody has to vote
		votes = v.Ballots.PresentTimelines
	}
	var found []election.Vote
	err := parallel.Both(
		func() { e = v.gatherFromStopped(ctx, self, t) },
		func() (err error) { found, err = votes(ctx, action.Without(t.Voters, self)); return err })
	e.votes, e.votesErr = found, err
	return e
}

// gatherFromStopped is the part of gather that concerns the instances which do not run.
func (v *Voter) gatherFromStopped(ctx context.Context, self string, t election.Transition) (e evidence) {
	var running sync.WaitGroup
	running.Go(func() { e.ends, e.endsErr = v.Ballots.ShutdownLSNs(ctx) })
	e.offline, _ = v.Ballots.OfflineVotes(ctx, self, append([]string{t.OldPrimary}, t.Voters...)) // without them the election waits
	running.Wait()
	return e
}

// attrdHangs reports whether reading the votes has timed out, because this node's attrd hangs. One that refuses connections is
// only being restarted.
func (e evidence) attrdHangs() bool { return query.IsTimeout(e.votesErr) }

// votesWith returns the votes together with the candidate's.
func (e evidence) votesWith(me election.Vote) []election.Vote {
	return append(slices.Clone(e.votes), me)
}

// voteAtShutdown returns the vote of an old primary that has published its shutdown LSN on the candidate's timeline.
func (e evidence) voteAtShutdown(node string, me election.Vote) election.Vote {
	v := election.Vote{Node: node, Position: e.ends[node], History: me.History, Serial: me.Serial, Offline: true}
	if k, found := e.known[node]; found {
		v.StoredSummary = &k
	}
	return v
}

// maxShutdownRecordSize exceeds the bytes of a shutdown checkpoint record, including a page header within it.
const maxShutdownRecordSize = 256

// stoppedPrimary returns the vote of the record's primary, and whether it counts. It is needed after a handover whose
// transition was aborted, since Pacemaker names no old primary then. The vote counts until the record shows another promotion. It
// does not if the candidate has WAL from after that shutdown, as when somebody has started the old primary by hand. Nor does
// it while another candidate that the old primary voted for is silent: the old primary is asked for an offline vote then.
func (e evidence) stoppedPrimary(me election.Vote, record *election.Record, running []string) (election.Vote, bool) {
	if record == nil || len(record.Next) > 0 || slices.Contains(running, record.Node) {
		return election.Vote{}, false
	}
	end, k := e.ends[record.Node], e.known[record.Node]
	valid := k.AllowsHigherTerm(record.Node, me.Node, e.votesWith(me)) && k.Version.Serial == record.Serial &&
		end.Timeline == record.History.Timeline && end.Timeline == me.Position.Timeline &&
		me.Position.LSN < end.LSN+maxShutdownRecordSize
	return e.voteAtShutdown(record.Node, me), valid
}

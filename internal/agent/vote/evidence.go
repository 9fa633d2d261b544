package vote

import (
	"context"
	"slices"
	"sync"

	"pgsqlms/internal/agent/action"
	"pgsqlms/internal/agent/parallel"
	"pgsqlms/internal/election"
	"pgsqlms/internal/pg/query"
	"pgsqlms/internal/pg/wal"
)

// evidence is what the other nodes have published, and by which a promotion is decided.
type evidence struct {
	votes    []election.Vote
	votesErr error // why the votes could not be read

	offline []election.Vote // the answers of stopped standbys to this node's LSN request

	// The nodes' stored summaries, as read for this node's own vote; nil if that has failed.
	known map[string]election.StoredSummary

	// The shutdown LSNs that demoted primaries have published so far.
	ends    map[string]wal.Position
	endsErr error
}

// gather reads the evidence for a promotion, except for known. It does not depend on this node's WAL, so it can run
// beside awaitOwnVote.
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

	// An error is ignored: without the offline votes, the election waits if it needs them.
	e.offline, _ = v.Ballots.OfflineVotes(ctx, self, append([]string{t.OldPrimary}, t.Voters...))
	running.Wait()
	return e
}

// attrdHangs reports whether reading the votes has timed out, because this node's attrd hangs. An attrd that refuses
// connections is only being restarted.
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

// stoppedPrimary returns the vote of the record's primary by its shutdown LSN, and whether the vote counts.
//
// Example: n3 is down, and n1 is demoted and stopped for a handover to n2. The transition is aborted, and in the next
// one Pacemaker names no old primary. Without the vote of n1, n2 would wait although it has all WAL.
func (e evidence) stoppedPrimary(me election.Vote, record *election.Record, running []string) (election.Vote, bool) {
	// The vote counts only until another promotion begins: it says nothing of the commits of that promotion. An old
	// primary that runs again votes for itself.
	if record == nil || len(record.Next) > 0 || slices.Contains(running, record.Node) {
		return election.Vote{}, false
	}
	end, stored := e.ends[record.Node], e.known[record.Node]

	// One handover must not prove two promotions. Example: n1 hands over to n2 and n3. n3 is promoted and lost, and the
	// CIB loses that write. The vote of n1 does not count for n2, and n1 is asked for an offline vote instead.
	votedForCandidate := stored.AllowsHigherTerm(record.Node, me.Node, e.votesWith(me)) &&
		stored.Version.Serial == record.Serial

	// A shutdown LSN on another timeline is not from the end of this primary's time.
	sameTimeline := end.Timeline == record.History.Timeline && end.Timeline == me.Position.Timeline

	// Example: n1 is shut down at LSN 100, and then started by hand. n2 receives its WAL up to LSN 5000. That shows
	// that the shutdown LSN is outdated: n3 may have confirmed even later commits.
	nothingAfterShutdown := me.Position.LSN < end.LSN+maxShutdownRecordSize

	valid := votedForCandidate && sameTimeline && nothingAfterShutdown
	return e.voteAtShutdown(record.Node, me), valid
}

package vote

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"pgsqlms/internal/agent/action"
	"pgsqlms/internal/agent/nodestatus"
	"pgsqlms/internal/agent/reason"
	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/election"
	"pgsqlms/metadata"
)

// elect counts the votes of the nodes that run an instance. The node with the most WAL of the cluster's own history
// wins. The election waits if a vote is missing without which an acknowledged commit might be lost.
func (v *Voter) elect(
	ctx context.Context, me election.Vote, record *election.Record, t election.Transition, gathered evidence,
) (approval, error) {
	// An error of attrd must not pass for missing votes. Example: the guard is off, and n2 cannot read that n3 has more
	// WAL. n2 would win as the only voter.
	if gathered.votesErr != nil {
		return approval{}, reason.VotesUnavailable.Because(gathered.votesErr)
	}
	if node, runs := v.silentPrimary(ctx, record, t, gathered.votes); runs {
		return approval{}, reason.PrimaryRuns.Because(v.Scores.PreferWinner(ctx, node, me.Node), node)
	}
	q, err := v.question(ctx, me, record, t, gathered)
	if err != nil {
		return approval{}, reason.VotesUnavailable.Because(err)
	}
	q, failure, err := v.catchUpFor(ctx, q)
	if q.Candidate.Position != me.Position {
		v.Log.Infof("after the fetch, this node is the candidate with WAL up to %s",
			action.FormatPosition(q.Candidate.Position))
	}
	outcome, me := election.DecideToPromote(q), q.Candidate

	// A candidate that has not caught up gives up its score, so that Pacemaker tries the next node. The other running
	// nodes keep their scores: one of them may succeed where this node has failed.
	if err != nil || waitsForCatchUp(q, outcome, failure) {
		if why := errors.Join(failure, err); why != nil {
			v.Status.ShowText(ctx, election.CatchUpFailed(why.Error()))
		}
		unsuspended := v.Scores.SuspendSelfAndStopped(ctx, v.Req.CachedNodeName())
		return approval{}, reason.CatchUpFailed.Because(errors.Join(failure, err, unsuspended))
	}
	v.Log.Infof("%s", outcome)
	v.Journal.NoteOutcome(outcome)
	switch {
	case outcome.Winner == me.Node:
		lost := election.Loss{
			Bytes: outcome.MayBeLost, Known: outcome.MayBeLost > 0, Settled: outcome.Settled,
		}
		hasAllWAL := t.Kind == election.Handover && election.Compare(me.Position, q.End) == election.Complete
		return approval{
			me: me, votes: q.Others, term: outcome.Term, lost: lost, fetch: outcome.Fetch,
			question: q, unnoticed: outcome.Unnoticed(), hasAllWAL: hasAllWAL,
		}, nil
	case outcome.Winner != "":
		// Pacemaker has chosen by scores that are as old as the last monitor. Example: it names n2 with LSN 100, and n3
		// alone has confirmed a commit at LSN 200. This promotion fails, and the new scores lead to n3.
		err := v.Scores.PreferWinner(ctx, outcome.Winner, me.Node)
		if outcome.AlreadyPrimary {
			return approval{}, reason.PrimaryRuns.Because(err, outcome.Winner)
		}
		theirs, ours := action.FormatPosition(outcome.Position), action.FormatPosition(me.Position)
		return approval{}, reason.BetterCandidate.Because(err, outcome.Winner, theirs, ours)
	}
	return approval{}, v.suspendElection(ctx, outcome, record)
}

// waitsForCatchUp reports whether an election has no winner, and the candidate's catch-up has failed or is still due.
func waitsForCatchUp(q election.Question, outcome election.Outcome, failure error) bool {
	if outcome.Winner != "" {
		return false
	}
	return failure != nil || q.CatchUp().Node != ""
}

// question returns the input of the election. An old primary that was shut down cleanly counts as a voter that cannot
// win.
func (v *Voter) question(
	ctx context.Context, me election.Vote, record *election.Record, t election.Transition, e evidence,
) (q election.Question, err error) {
	if e.endsErr != nil {
		v.Log.Infof("the end of the WAL of the old primary is not known: %v", e.endsErr)
	}
	q = election.Question{
		Candidate: me, Others: slices.Concat(e.votes, e.offline),
		Record:     v.List.RecordForElection(ctx, me.Node, record),
		OldPrimary: t.OldPrimary, End: e.ends[t.OldPrimary], Guard: v.Conf.SyncGuard, Waiting: v.Conf.ReplayWait(),
		Begun: v.Req.Action == metadata.Promote,
	}

	// In a handover the shutdown LSN is the old primary's vote. Example: n3 is down, and n1 is put into standby mode.
	// The vote of n2 alone does not settle the rule, but n1 has every commit. A shutdown LSN on another timeline may be
	// left over from an earlier demotion, and does not count.
	if t.Kind == election.Handover && q.End.Timeline == me.Position.Timeline {
		// If n1 has also stored a vote for n3, which is absent now, n3 may have been promoted by the same handover.
		stored := e.known[t.OldPrimary]
		if len(stored.VotedFor) == 0 || stored.AllowsHigherTerm(t.OldPrimary, me.Node, e.votesWith(me)) {
			q.Others = append(q.Others, e.voteAtShutdown(t.OldPrimary, me))
		}
	} else if old, found := e.stoppedPrimary(me, record, t.Voters); found && t.OldPrimary == "" {
		q.Others, q.End = append(q.Others, old), old.Position
	}
	q.Setup, err = v.Setup(ctx, record, append([]election.Vote{me}, q.Others...))
	return q, err
}

// Setup returns what an election must know of the cluster's configuration. It reads the CIB only if the record needs
// the nodes.
func (v *Voter) Setup(ctx context.Context, record *election.Record, votes []election.Vote) (election.Setup, error) {
	setup := election.Setup{SyncMode: election.SyncModeOf(v.Conf.Sync)}
	var err error
	if setup.Outsiders, err = v.Outsiders.Declared(ctx); err != nil {
		return setup, err
	}

	// A list that the agent manages may have named any node, so an election that doubts the record must know them all.
	// An ordinary failover does not doubt the record, and saves the query.
	guardsManagedList := setup.SyncMode != election.Fixed && v.Conf.SyncGuard
	if !guardsManagedList || !record.NeedsNodes(votes) {
		return setup, nil
	}
	cib, err := v.CRM.CIB(ctx)
	if err != nil {
		return setup, fmt.Errorf("it is not known which nodes the cluster has: %w", err)
	}
	setup.Nodes = cib.DatabaseNodes(v.Req.Instance)
	setup.WithoutData = len(cib.NodeNames) - len(setup.Nodes)
	return setup, nil
}

// outrankShare is the share of a refused promotion's remaining time that raising admin_epoch may take.
const outrankShare = 0.5

// suspendElection suspends the scores of all nodes until the awaited nodes are back, and returns the refusal.
//
// Pacemaker would otherwise repeat the promotion until migration-threshold is reached. The one failed promotion shows
// which node the cluster waits for. The standbys' monitors continue to count the votes, and nominate the winner.
func (v *Voter) suspendElection(ctx context.Context, outcome election.Outcome, record *election.Record) error {
	v.Status.Show(ctx, nodestatus.OfElection("", outcome.String(), outcome.Awaits))
	self := v.Req.CachedNodeName()
	err := v.Scores.SuspendAll(ctx, self)

	// Raise admin_epoch now. Example: n1 is cut off and fenced, and n2 is refused because n3 has not voted. Pacemaker
	// first restarts the instance on n2, so n1 may be back before a monitor has run there. The CIB of n1 could then
	// replace the CIB of the majority.
	ctx, cancel := timing.Part(ctx, outrankShare)
	defer cancel()
	members, unraised := v.CRM.Members(ctx)
	if unraised == nil {
		unraised = v.List.OutrankLostPrimary(ctx, self, members, record)
	}
	if unraised != nil {
		v.Log.Infof("if admin_epoch has to be raised, a monitor does that: %v", unraised)
	}
	if len(outcome.ForeignFollowers) > 0 {
		return reason.FollowsForeignPrimary.Because(err, outcome)
	}
	if len(outcome.Replaying) > 0 {
		return reason.AwaitsReplay.Because(err, outcome)
	}
	if len(outcome.Awaits) == 0 {
		return reason.ForeignHistory.Because(err, outcome)
	}
	return reason.AwaitsVotes.Because(err, outcome)
}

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

// elect counts the votes of the nodes that run an instance. The node with the most WAL of the cluster's own history wins. The
// election waits if a vote is missing without which an acknowledged commit might be lost.
func (v *Voter) elect(
	ctx context.Context, me election.Vote, record *election.Record, t election.Transition, e evidence,
) (approval, error) {
	if e.votesErr != nil {
		return approval{}, reason.VotesUnavailable.Because(e.votesErr)
	}
	if node, runs := v.silentPrimary(ctx, record, t, e.votes); runs {
		return approval{}, reason.PrimaryRuns.Because(v.Scores.PreferWinner(ctx, node, me.Node), node)
	}
	q, err := v.question(ctx, me, record, t, e)
	if err != nil {
		return approval{}, reason.VotesUnavailable.Because(err)
	}
	q, failure, err := v.catchUpFor(ctx, q)
	if q.Candidate.Position != me.Position {
		v.Log.Infof("after the fetch, this node is the candidate with WAL up to %s", action.FormatPosition(q.Candidate.Position))
	}
	o, me := election.Confirm(q), q.Candidate
	if err != nil || o.Winner == "" && (failure != nil || q.CatchUp().Node != "") {
		if why := errors.Join(failure, err); why != nil {
			v.Status.ShowText(ctx, election.CatchUpFailed(why.Error()))
		}
		return approval{}, reason.CatchUpFailed.Because(errors.Join(failure, err, v.Scores.SuspendSelfAndStopped(ctx, v.Req.CachedNodeName())))
	}
	v.Log.Infof("%s", o)
	v.Journal.NoteOutcome(o)
	switch {
	case o.Winner == me.Node:
		lost := election.Loss{Bytes: o.MayBeLost, Known: o.MayBeLost > 0, Settled: o.Settled && !o.Unproved}
		hasAllWAL := t.Kind == election.Handover && election.Compare(me.Position, q.End) == election.Complete
		return approval{
			me: me, votes: q.Others, term: o.Term, lost: lost, fetch: o.Fetch,
			question: q, unnoticed: o.Unnoticed(), hasAllWAL: hasAllWAL,
		}, nil
	case o.Winner != "":
		err := v.Scores.PreferWinner(ctx, o.Winner, me.Node)
		if o.AlreadyPrimary {
			return approval{}, reason.PrimaryRuns.Because(err, o.Winner)
		}
		theirs, ours := action.FormatPosition(o.Position), action.FormatPosition(me.Position)
		return approval{}, reason.BetterCandidate.Because(err, o.Winner, theirs, ours)
	}
	return approval{}, v.suspendElection(ctx, o, record)
}

// question returns the input of the election. An old primary that was shut down cleanly counts as a voter that cannot win.
func (v *Voter) question(
	ctx context.Context, me election.Vote, record *election.Record, t election.Transition, e evidence,
) (q election.Question, err error) {
	if e.endsErr != nil {
		v.Log.Infof("the end of the WAL of the old primary is not known: %v", e.endsErr)
	}
	q = election.Question{
		Candidate: me, Others: slices.Concat(e.votes, e.offline), Record: v.List.RecordForElection(ctx, me.Node, record),
		OldPrimary: t.OldPrimary, End: e.ends[t.OldPrimary], Guard: v.Conf.SyncGuard, Waiting: v.Conf.ReplayWait(),
		Begun: v.Req.Action == metadata.Promote,
	}
	if t.Kind == election.Handover && q.End.Timeline == me.Position.Timeline {
		if k := e.known[t.OldPrimary]; len(k.VotedFor) == 0 || k.AllowsHigherTerm(t.OldPrimary, me.Node, e.votesWith(me)) {
			q.Others = append(q.Others, e.voteAtShutdown(t.OldPrimary, me))
		}
	} else if old, found := e.stoppedPrimary(me, record, t.Voters); found && t.OldPrimary == "" {
		q.Others, q.End = append(q.Others, old), old.Position
	}
	q.Setup, err = v.Setup(ctx, record, append([]election.Vote{me}, q.Others...))
	return q, err
}

// Setup returns what an election must know of the cluster's configuration. It reads the CIB only if the record needs the
// nodes.
func (v *Voter) Setup(ctx context.Context, record *election.Record, votes []election.Vote) (election.Setup, error) {
	s := election.Setup{SyncMode: election.SyncModeOf(v.Conf.Sync)}
	var err error
	if s.Outsiders, err = v.Outsiders.Declared(ctx); err != nil || s.SyncMode == election.Fixed || !v.Conf.SyncGuard || !record.NeedsNodes(votes) {
		return s, err
	}
	cib, err := v.CRM.CIB(ctx)
	if err != nil {
		return s, fmt.Errorf("it is not known which nodes the cluster has: %w", err)
	}
	s.Nodes = cib.DatabaseNodes(v.Req.Instance)
	s.WithoutData = len(cib.NodeNames) - len(s.Nodes)
	return s, nil
}

// outrankShare is the share of a refused promotion's remaining time that raising admin_epoch may take.
const outrankShare = 0.5

// suspendElection keeps Pacemaker from promoting anybody until the awaited nodes are back, and returns the refusal. It also raises
// admin_epoch: Pacemaker first restarts this standby, so a lost primary may be back before a monitor has done that.
func (v *Voter) suspendElection(ctx context.Context, o election.Outcome, record *election.Record) error {
	v.Status.Show(ctx, nodestatus.OfElection("", o.String(), o.Awaits))
	self := v.Req.CachedNodeName()
	err := v.Scores.SuspendAll(ctx, self)
	ctx, cancel := timing.Part(ctx, outrankShare)
	defer cancel()
	members, unraised := v.CRM.Members(ctx)
	if unraised == nil {
		unraised = v.List.OutrankLostPrimary(ctx, self, members, record)
	}
	if unraised != nil {
		v.Log.Infof("if admin_epoch has to be raised, a monitor does that: %v", unraised)
	}
	if len(o.ForeignFollowers) > 0 {
		return reason.FollowsForeignPrimary.Because(err, o)
	}
	if len(o.Replaying) > 0 {
		return reason.AwaitsReplay.Because(err, o)
	}
	if len(o.Awaits) == 0 {
		return reason.ForeignHistory.Because(err, o)
	}
	return reason.AwaitsVotes.Because(err, o)
}

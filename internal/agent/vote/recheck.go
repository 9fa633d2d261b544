package vote

import (
	"context"
	"errors"
	"slices"
	"strings"

	"pgsqlms/internal/agent/action"
	"pgsqlms/internal/agent/reason"
	"pgsqlms/internal/agent/record"
	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/election"
	"pgsqlms/internal/pg/query"
	"pgsqlms/internal/pg/remote"
)

// checkNoNewWAL refuses the promotion if anybody has sent WAL since the vote. Fencing was reported by then, so a sender proves
// that report wrong, and two primaries are worse than none.
func (v *Voter) checkNoNewWAL(ctx context.Context, me election.Vote, votes []election.Vote, record *election.Record) error {
	if v.Req.Transition().Kind == election.Switchover {
		return nil
	}
	s, err := v.Server.WALPosition(ctx)
	if err != nil {
		return reason.OwnPositionUnknown.Because(err)
	}
	if s.End.Compare(me.Position) > 0 {
		return v.abandonPromotion(ctx, reason.ReceivedAfterVote.With(action.FormatPosition(me.Position), action.FormatPosition(s.End)))
	}
	if lastPrimaryVoted(record, me, votes) {
		return nil // unread data are that server's refusal, or this node's own by way of the virtual IP
	}
	from, err := v.DB.UnreadSender()
	if err != nil {
		v.Log.Infof("it is not known whether the old primary still sends WAL: %v", err)
	}
	if from != "" && !v.sentByStandby(ctx, from) {
		return v.abandonPromotion(ctx, reason.OldPrimaryStillSends.With(from))
	}
	return nil
}

// refuseLivePrimary refuses the promotion if a primary answers at primary_conninfo. It asks only where the halted WAL receiver
// cannot show that: the last primary is a standby again, there is no record, or the record lacks the winner's timeline.
func (v *Voter) refuseLivePrimary(
	ctx context.Context, me election.Vote, votes []election.Vote, last *election.Record, status query.Status,
) error {
	t, back := v.Req.Transition(), lastPrimaryVoted(last, me, votes)
	unrecorded := record.IsUnrecorded(last, me.Position.Timeline)
	wait := timing.SilentPrimaryTimeout // usually nothing answers, and clients wait
	switch {
	case t.Kind == election.Switchover:
		return nil
	case unrecorded && t.OldPrimary == "": // another site may be slow to answer
		wait = 2 * timing.AttrdTimeout
	case unrecorded, back && status.Streams():
		wait = timing.StandbyQueryTimeout
	case t.OldPrimary != "" || !back && last != nil:
		return nil
	}
	asking, cancel := context.WithTimeout(ctx, wait)
	defer cancel()
	server, outside := v.Records.OutsideServer(asking, unrecorded && t.OldPrimary == "")
	if !outside {
		return nil
	}
	if !isClusterNode(server, me, votes, last) {
		if _, err := v.Records.Store(ctx, record.FollowingForeignPrimary); err != nil {
			v.Log.Warnf("a node may be promoted when the primary at %s no longer answers: %v", server.Address, err)
		}
	}
	return v.abandonPromotion(ctx, reason.PrimaryAnswers.With(server.Address))
}

// refuseAfterTakeover refuses the promotion if this node has the history file of another site's takeover, which restore_command
// delivers if the sites share an archive. Example: the site is lost on timeline 1, the other one begins 12, and this one boots again.
// PostgreSQL would begin 13, and every restore would take that for the latest timeline. So would the other site's standbys, at their
// next start.
func (v *Voter) refuseAfterTakeover(ctx context.Context, last *election.Record) error {
	newest, err := v.DB.NewestTimeline()
	if err != nil || !record.IsUnrecorded(last, newest) { // the promotion itself reports an error
		return nil //nolint:nilerr // see above
	}
	if h, err := v.Server.History(newest); err != nil || !last.IsTakenOverBy(h) {
		return nil //nolint:nilerr // PostgreSQL cannot follow a file that is unreadable
	}
	_, err = v.Records.Store(ctx, record.FollowingForeignPrimary)
	return v.abandonPromotion(ctx, reason.FollowsForeignPrimary.Because(err, "another site has taken over, and is on timeline "+newest.String()))
}

// isClusterNode reports whether a server that answers may be on a node of the cluster: one that has voted as a primary, or a primary
// that has outlived its fencing. The record names that one, or it is behind this node, which therefore cannot have followed it.
func isClusterNode(server remote.Server, me election.Vote, votes []election.Vote, last *election.Record) bool {
	movedOn := last.HasLeft(server.Timeline) || last != nil && last.IsLeaving(last.History.Timeline, me.Node)
	former := server.Timeline < me.Position.Timeline && movedOn
	recorded := last.MayBeServedByNode(server.Timeline, append(election.NodesOf(votes), me.Node))
	return server.Primary && (former || recorded) || slices.ContainsFunc(votes, func(o election.Vote) bool { return o.IsPrimary })
}

// silentPrimary returns the last primary if it has not voted, and still runs as the primary although Pacemaker takes it for a standby,
// as after an aborted reload. It would not be demoted. Its server is asked, because the virtual IP may be stopped by now.
func (v *Voter) silentPrimary(ctx context.Context, last *election.Record, t election.Transition, votes []election.Vote) (string, bool) {
	if last == nil {
		return "", false
	}
	node := last.LastToldToPromote()
	if node == t.Candidate || !slices.Contains(t.Voters, node) || slices.Contains(election.NodesOf(votes), node) {
		return "", false
	}
	return node, v.Server.IsPrimaryOn(ctx, node)
}

var errVotesChanged = errors.New("another node has taken back the vote that it gave, or has given another one")

// checkVotesUnchanged reads the votes again after the record shows that this promotion has begun. A node that withdrew its
// vote before that may have acknowledged more WAL to the old primary. One that reads the record later extends its hold.
// If the record is left to the first monitor, the old primary is down and sends nothing.
//
// A node without its vote counts as absent, so the promotion may go on if the other votes are enough. Each node that is lost takes its
// vote with it.
func (v *Voter) checkVotesUnchanged(ctx context.Context, a approval) error {
	// A node that replays its local WAL or is stopped receives no WAL.
	votes := slices.DeleteFunc(slices.Clone(a.votes), func(o election.Vote) bool { return o.Replays && !o.Inconsistent || o.Offline })
	switch {
	case v.Req.Transition().Kind == election.Switchover:
		return nil
	case len(votes) == 0:
		return v.refuseMinority(ctx)
	}
	withdrawn, replaced, err := v.Ballots.Changes(ctx, votes)
	if err != nil {
		return reason.VotesUnavailable.Because(err)
	}
	if len(replaced) > 0 || len(withdrawn) > 0 && !v.winsWithout(ctx, a, withdrawn) {
		return reason.VotesUnavailable.Because(errVotesChanged)
	}
	return nil
}

// refuseMinority refuses a candidate that has lost the quorum, where no vote can show that it is cut off: see keepsQuorum. No commit
// depends on this, so the promotion goes on if Corosync or the CIB cannot be asked.
func (v *Voter) refuseMinority(ctx context.Context) error {
	if q, known := v.quorum(ctx); !known || q.Total >= q.Needed || q.Has(crm.FlagQuorate) {
		return nil
	}
	if cib, err := v.CRM.CIB(ctx); err == nil && cib.NoQuorumPolicy() != crm.NoQuorumIgnore {
		return reason.NoQuorum.With()
	}
	return nil
}

// quorum asks Corosync for its votes, and logs a failure.
func (v *Voter) quorum(ctx context.Context) (q crm.Quorum, known bool) {
	q, err := v.CRM.Quorum(ctx)
	if err != nil {
		v.Log.Infof("Corosync's votes are not known: %v", err)
	}
	return q, err == nil
}

// winsWithout reports whether the candidate also wins if some voters are absent, and by as good a proof as the record now claims.
// The term and the timeline stay: those nodes have told what they had stored, like any that is lost after this check.
func (v *Voter) winsWithout(ctx context.Context, a approval, absent []string) bool {
	q := a.question
	if !v.keepsQuorum(ctx, q.Guard && q.Record.Synchronous()) {
		return false
	}
	q.Others = slices.DeleteFunc(slices.Clone(q.Others), func(o election.Vote) bool { return slices.Contains(absent, o.Node) })
	setup, err := v.Setup(ctx, q.Record, append([]election.Vote{q.Candidate}, q.Others...))
	if err != nil {
		v.Log.Infof("the election cannot be repeated: %v", err)
		return false
	}
	q.Setup.Nodes, q.Setup.WithoutData = setup.Nodes, setup.WithoutData
	o := election.Confirm(q)
	v.Log.Infof("without the vote of %s, which is gone: %s", strings.Join(absent, ", "), o)
	return o.Winner == a.me.Node && !o.Fetch.Needed() && (!a.lost.Settled || o.Settled && !o.Unproved)
}

// keepsQuorum reports whether Corosync still gives this partition a quorum; the CIB learns of a loss too late. A minority's promotion is in
// no later record, so no repair could explain its timeline. Without the guard it takes more than half of the votes: the other of two nodes
// has a quorum, too, has stored no vote, and would begin the same timeline at the same place.
func (v *Voter) keepsQuorum(ctx context.Context, guarded bool) bool {
	q, known := v.quorum(ctx)
	return known && q.Has(crm.FlagQuorate) && (guarded || q.Expected > 0 && 2*q.Total > q.Expected)
}

// lastPrimaryVoted reports whether the last primary is a standby again, be it this node or another.
func lastPrimaryVoted(record *election.Record, me election.Vote, votes []election.Vote) bool {
	return record.PrimaryHasVoted(append(slices.Clone(votes), me))
}

// sentByStandby reports whether the server to which this standby is connected is a standby itself, which only passes on WAL.
func (v *Voter) sentByStandby(ctx context.Context, address string) bool {
	ctx, cancel := timing.ForQuery(ctx)
	defer cancel()
	standby, err := v.DB.SenderIsStandby(ctx, address)
	if err != nil {
		v.Log.Infof("the server at %s does not say whether it is a standby: %v", address, err)
	}
	return err == nil && standby
}

// abandonPromotion leaves the role to the old primary, which is alive, and returns why. It resumes this node's WAL receiver.
// Nobody is promoted until the standbys find that there is no primary.
func (v *Voter) abandonPromotion(ctx context.Context, why error) error {
	v.abandoned = true
	v.Status.ShowText(ctx, why.Error())
	if err := v.Scores.SuspendAll(ctx, v.Req.CachedNodeName()); err != nil {
		v.Log.Warnf("Pacemaker may try the same promotion again: %v", err)
	}
	v.Receiver.Release()
	return why
}

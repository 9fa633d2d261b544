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

// checkNoNewWAL refuses the promotion if anybody has sent WAL since the vote. Fencing was reported by then, so a sender
// has outlived its fencing, and two primaries are worse than none (invariant 5). Either this node has written that WAL,
// or it waits unread in the socket of the halted WAL receiver.
func (v *Voter) checkNoNewWAL(
	ctx context.Context, me election.Vote, votes []election.Vote, record *election.Record,
) error {
	if v.Req.Transition().Kind == election.Switchover {
		return nil
	}
	s, err := v.Server.WALPosition(ctx)
	if err != nil {
		return reason.OwnPositionUnknown.Because(err)
	}
	if v.Ballots.EndForVote(ctx, s, record).Compare(me.Position) > 0 {
		voted, received := action.FormatPosition(me.Position), action.FormatPosition(s.End)
		return v.abandonPromotion(ctx, reason.ReceivedAfterVote.With(voted, received))
	}
	firstStart := record == nil && v.State.Get().WasPrimary && v.Req.Transition().OldPrimary == ""
	if firstStart || lastPrimaryVoted(record, me, votes) {
		// The last primary is a standby now, so unread data proves no primary. It is a standby's refusal of the
		// connection, or comes from this node itself by way of the virtual IP. refuseLivePrimary asks instead.
		return nil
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

// refuseLivePrimary refuses the promotion if a primary answers at primary_conninfo. It asks only where the halted WAL
// receiver cannot show that: the last primary is a standby again, there is no record, or the record lacks the winner's
// timeline.
//
// Example: the other site has taken over, and n2 has streamed its timeline, which the record lacks. Pacemaker shows no
// primary at this site, and chooses n2. Its promotion would give each site a primary.
func (v *Voter) refuseLivePrimary(
	ctx context.Context, me election.Vote, votes []election.Vote, last *election.Record, status query.Status,
) error {
	t, primaryIsStandby := v.Req.Transition(), lastPrimaryVoted(last, me, votes)
	recordedPrimaryIsAbsent := last != nil && !primaryIsStandby
	unrecorded := record.IsUnrecorded(last, me.Position.Timeline)
	wait := timing.SilentPrimaryTimeout // usually nothing answers, and clients wait
	switch {
	case t.Kind == election.Switchover:
		return nil
	case unrecorded && t.OldPrimary == "": // another site may be slow to answer
		wait = 2 * timing.AttrdTimeout
	case unrecorded, primaryIsStandby && status.Streams():
		wait = timing.StandbyQueryTimeout
	case t.OldPrimary != "" || recordedPrimaryIsAbsent:
		// An ordinary failover. checkNoNewWAL has looked for the old primary, and a query would only delay clients.
		return nil
	}
	asking, cancel := context.WithTimeout(ctx, wait)
	defer cancel()
	server, foreign := v.Records.ForeignServer(asking, unrecorded && t.OldPrimary == "")
	if !foreign {
		return nil
	}

	// A foreign primary is stored, and no node is promoted until the record is deleted: from here, the loss of that
	// primary looks like the loss of the link to it. A node of the cluster must not be stored: a restarted candidate
	// may find its predecessor after a wrong fencing (invariant 5), and no node would be promoted even after that one
	// is off.
	if !isClusterNode(server, me, votes, last) {
		if _, err := v.Records.Store(ctx, record.FollowingForeignPrimary); err != nil {
			v.Log.Warnf("a node may be promoted when the primary at %s no longer answers: %v", server.Address, err)
		}
	}
	return v.abandonPromotion(ctx, reason.PrimaryAnswers.With(server.Address).Naming("HOST", server.Host()))
}

// refuseAfterTakeover refuses the promotion if this node has the history file of another site's takeover, which
// restore_command delivers if the sites share an archive.
//
// Example: this site is lost on timeline 1, the other site begins timeline 12, and this site boots again. PostgreSQL
// would begin timeline 13, and every restore would take that for the latest timeline. So would the other site's
// standbys, at their next start.
func (v *Voter) refuseAfterTakeover(ctx context.Context, last *election.Record) error {
	newest, err := v.DB.NewestTimeline()
	if err != nil || !record.IsUnrecorded(last, newest) { // the promotion itself reports an error
		return nil // see above
	}
	if h, err := v.Server.History(newest); err != nil || !last.IsTakenOverBy(h) {
		return nil // PostgreSQL cannot follow a file that is unreadable
	}
	_, err = v.Records.Store(ctx, record.FollowingForeignPrimary)
	why := "another site has taken over, and is on timeline " + newest.String()
	return v.abandonPromotion(ctx, reason.FollowsForeignPrimary.Because(err, why))
}

// isClusterNode reports whether a server that answers may be on a node of the cluster: a node that has voted as a
// primary, or a primary that has outlived its fencing.
func isClusterNode(server remote.Server, me election.Vote, votes []election.Vote, last *election.Record) bool {
	// The server is a former primary if the cluster has moved on and this node is ahead, so that it cannot have
	// followed the server. This node's own unfinished promotion counts, too. Example: n3 begins timeline 6, the CIB
	// loses that write, and n2 then begins timeline 9. The record still has timeline 5, and does not name n3.
	ownPromotionBegun := last != nil && last.IsLeaving(last.History.Timeline, me.Node)
	movedOn := last.HasLeft(server.Timeline) || ownPromotionBegun
	former := server.Timeline < me.Position.Timeline && movedOn

	// Or the record names a node that may still serve that timeline.
	recorded := last.MayBeServedByNode(server.Timeline, append(election.NodesOf(votes), me.Node))
	mayServe := former || recorded
	outlivedFencing := server.Primary && mayServe
	votedAsPrimary := slices.ContainsFunc(votes, func(o election.Vote) bool { return o.IsPrimary })
	return outlivedFencing || votedAsPrimary
}

// silentPrimary returns the last primary if it has not voted, and still runs as the primary. Its server is asked
// directly, because the virtual IP may be stopped by now.
//
// Example: after an aborted reload Pacemaker takes n1 for a standby, and chooses n2. The vote of n1 is missing, but n2
// and n3 settle the rule. Pacemaker would not demote n1, so n2 would become a second primary.
func (v *Voter) silentPrimary(
	ctx context.Context, last *election.Record, t election.Transition, votes []election.Vote,
) (string, bool) {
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

// checkVotesUnchanged reads the votes a second time, after the record shows that this promotion has begun. A vote that
// was replaced refuses the promotion. So does a withdrawn vote, unless the candidate wins without it and has a quorum.
//
// While this node is slow to write the record, the hold of a voter that cannot read the cluster's state may run out.
// That voter withdraws its vote, and after a wrong fencing confirms commits that the first reading lacks (invariants 3
// and 9).
//
// No third reading is needed: a node that reads the record after the write extends its hold, and keeps its vote. If the
// record is left to the first monitor, the old primary is down and sends nothing.
func (v *Voter) checkVotesUnchanged(ctx context.Context, a approval) error {
	// A node that replays its local WAL or is stopped receives no WAL. An inconsistent standby also votes as one that
	// replays, but it may stream.
	votes := slices.DeleteFunc(slices.Clone(a.votes), func(other election.Vote) bool {
		replaysLocalWAL := other.Replays && !other.Inconsistent
		return replaysLocalWAL || other.Offline
	})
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
	if len(replaced) > 0 { // the election has counted a position that is no longer the node's
		return reason.VotesUnavailable.Because(errVotesChanged)
	}

	// A node without its vote counts as absent, so the promotion continues if the other votes are enough. Example: n1
	// has crashed and votes as a standby, which settles the rule. n3 is lost now, and its vote disappears with it.
	if len(withdrawn) > 0 && !v.winsWithout(ctx, a, withdrawn) {
		return reason.VotesUnavailable.Because(errVotesChanged)
	}
	return nil
}

// refuseMinority refuses a candidate that has lost the quorum. It is for a candidate without another running voter:
// otherwise that voter's vote would disappear, and keepsQuorum would find the loss.
//
// Example: n2 is the only voter, and is cut off during its promotion. The majority never learns of that promotion, so
// n2 would diverge in a way that no repair can explain. No commit depends on this check, so the promotion continues if
// Corosync or the CIB cannot be asked.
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

// winsWithout reports whether the candidate wins even if some voters are absent, with a quorum, and without making the
// record untrue. The promotion keeps its term and its timeline. They were chosen by what the absent voters had stored,
// and that stays true.
func (v *Voter) winsWithout(ctx context.Context, approved approval, absent []string) bool {
	q := approved.question
	if !v.keepsQuorum(ctx, q.Guard && q.Record.Synchronous()) {
		return false
	}
	isAbsent := func(other election.Vote) bool { return slices.Contains(absent, other.Node) }
	q.Others = slices.DeleteFunc(slices.Clone(q.Others), isAbsent)
	setup, err := v.Setup(ctx, q.Record, append([]election.Vote{q.Candidate}, q.Others...))
	if err != nil {
		v.Log.Infof("the election cannot be repeated: %v", err)
		return false
	}
	q.Setup.Nodes, q.Setup.WithoutData = setup.Nodes, setup.WithoutData
	outcome := election.DecideToPromote(q)
	v.Log.Infof("without the vote of %s, which is gone: %s", strings.Join(absent, ", "), outcome)

	// The promotion is past the point at which it could fetch an outsider's WAL in place of the lost vote.
	wins := outcome.Winner == approved.me.Node && !outcome.Fetch.Needed()

	// The record may already say that no acknowledged commit is lost, and an automatic repair relies on that.
	recordStaysTrue := outcome.Settled || !approved.lost.Settled
	return wins && recordStaysTrue
}

// keepsQuorum reports whether Corosync still gives this partition a quorum. The CIB learns of a loss too late.
//
// Example: n2 is cut off while it writes the record, so the vote of n3 disappears. The promotion of n2 would be in no
// later record of the majority, and no repair could explain its timeline.
func (v *Voter) keepsQuorum(ctx context.Context, guarded bool) bool {
	q, known := v.quorum(ctx)

	// Without the guard it takes more than half of the votes. Example: of two nodes, each keeps a quorum when they are
	// separated. n1 has stored no vote for n2, and could begin the same timeline at the same place.
	hasMajority := q.Expected > 0 && 2*q.Total > q.Expected
	noRivalTimeline := guarded || hasMajority
	return known && q.Has(crm.FlagQuorate) && noRivalTimeline
}

// lastPrimaryVoted reports whether the last primary is a standby again, be it this node or another.
func lastPrimaryVoted(record *election.Record, me election.Vote, votes []election.Vote) bool {
	return record.PrimaryHasVoted(append(slices.Clone(votes), me))
}

// sentByStandby reports whether the server to which this standby is connected is a standby itself, which only passes on
// WAL.
func (v *Voter) sentByStandby(ctx context.Context, address string) bool {
	ctx, cancel := timing.ForQuery(ctx)
	defer cancel()
	standby, err := v.DB.SenderIsStandby(ctx, address)
	if err != nil {
		v.Log.Infof("the server at %s does not say whether it is a standby: %v", address, err)
	}
	return err == nil && standby
}

// abandonPromotion leaves the role to the old primary, which is alive, and returns why. It resumes this node's WAL
// receiver. No node is promoted until the standbys find that there is no primary.
func (v *Voter) abandonPromotion(ctx context.Context, why error) error {
	v.abandoned = true
	v.Status.ShowText(ctx, why.Error())
	if err := v.Scores.SuspendAll(ctx, v.Req.CachedNodeName()); err != nil {
		v.Log.Warnf("Pacemaker may try the same promotion again: %v", err)
	}
	v.Receiver.Release()
	return why
}

package vote

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"pgsqlms/internal/agent/action"
	"pgsqlms/internal/agent/nodestatus"
	"pgsqlms/internal/agent/parallel"
	"pgsqlms/internal/agent/peers"
	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/agent/vote/ballot"
	"pgsqlms/internal/election"
	"pgsqlms/internal/resource/topology"
	"pgsqlms/internal/sys/failpoint"
	"pgsqlms/internal/sys/runner"
)

// NominateOptions are the options of Nominate.
type NominateOptions struct {
	// WaitForLastPrimary means to wait for the last primary, and for the votes of all nodes that are up.
	WaitForLastPrimary bool

	VerifyScores bool                             // if there are scores, check that the CIB has them
	Abandoned    func(scores map[string]int) bool // reports that the scores prove no primary; nil if they do
}

// Nomination is the result of Nominate.
type Nomination struct {
	Waiting nodestatus.Notice // what is awaited; without a text if nothing is
	Renewed bool              // this node has given itself its score again, to make Pacemaker compute a transition
}

// Nominate votes, and gives the best node a first score. It does so only if no node is promotable, or if
// options.Abandoned reports that the scores prove no primary. Pacemaker promotes no node without a score, and only a
// primary maintains the scores. So without a nomination, a cluster that was down would never get a primary.
func (v *Voter) Nominate(ctx context.Context, options NominateOptions) (result Nomination, err error) {
	// A standby site has its primary elsewhere, and holds no elections.
	if v.Conf.RemotePrimary != "" {
		return result, nil
	}
	ctx = runner.WithMaxTimeout(ctx, v.Req.Timeout)
	self, err := v.Req.NodeName(ctx)
	if err != nil {
		return result, err
	}
	members, err := v.CRM.Members(ctx)
	if err != nil {
		return result, err
	}
	scores, err := v.Scores.Read(ctx, members)
	if err != nil {
		return result, err
	}
	scored := v.Scores.AnyCandidate(ctx, scores)
	abandoned := scored && options.Abandoned != nil && options.Abandoned(scores)
	if scored && !abandoned {
		if options.VerifyScores {
			v.Scores.RewriteLost(ctx, scores)
		}
		return result, nil
	}
	var promoted bool
	var own ballot.Own
	err = parallel.Both(
		func() { promoted = !scored && v.Peers.IsOtherNodePromoted(ctx, self) },
		func() (err error) { own, err = v.Ballots.OwnVote(ctx, self); return err })

	// No node votes while Pacemaker shows a primary, even if the scores are missing. The serial does not change while a
	// primary runs. Example: n3 votes LSN 100 beside n1, and then confirms a commit at LSN 200. When n1 is lost, the
	// old vote could still count, and let n2 win without that commit.
	if err != nil || promoted {
		return result, err
	}
	v.Ballots.NoteUnpromptedVote()
	if err := v.Ballots.VoteOnce(ctx, own.Vote); err != nil {
		return result, err
	}
	vacancy := election.Vacancy{
		Members: members, Votes: []election.Vote{own.Vote},
		Record: v.List.RecordForElection(ctx, self, own.Record),
		Guard:  v.Conf.SyncGuard, WaitForLastPrimary: options.WaitForLastPrimary, Waiting: v.Conf.ReplayWait(),
		Known: own.Known,
	}
	if v.State.Get().WasPrimary {
		vacancy.WerePrimary = []string{own.Vote.Node}
	}
	return v.nominateAmong(ctx, vacancy, scores)
}

// NominateAfterStart nominates a node if none has a promotion score: at a cluster's first start, after all of it was
// down, and when an election waited for this node.
func (v *Voter) NominateAfterStart(ctx context.Context, wasPrimary bool) {
	lists := v.Req.Notify
	if len(action.Without(lists.Promoted, v.Req.Node())) > 0 && len(lists.Demote) == 0 {
		return // another node is the primary, and remains it
	}

	// A former primary continues in any case: Pacemaker may list this very node as promoted, from before its failure.
	mayHavePrimary := !lists.Present() || len(lists.Promoted) > 0
	if mayHavePrimary && !wasPrimary {
		return
	}
	ctx, cancel := timing.Part(ctx, timing.NotificationShare)
	defer cancel()
	if wasPrimary { // the monitors try again if this fails
		v.State.Update(func(m *State) { m.WasPrimary = true })
	}
	if len(lists.Promote) > 0 {
		return // this transition promotes a node already
	}
	result, err := v.Nominate(ctx, NominateOptions{WaitForLastPrimary: true})
	if err != nil {
		v.Log.Warnf("it is not known whether this node should be promoted first: %v", err)
	}
	if result.Waiting.Text != "" {
		v.Log.Infof("%s", result.Waiting.Text)
	}
}

// nominateAmong counts the published votes together with this node's own, which is the only one in vacancy.
func (v *Voter) nominateAmong(
	ctx context.Context, vacancy election.Vacancy, scores map[string]int,
) (result Nomination, err error) {
	var votes []election.Vote
	var described topology.Topology
	var unread error
	var permit election.Permit
	err = parallel.Both(
		func() {
			unread = parallel.Both(
				func() { permit, _ = v.permit(ctx) }, // the next monitor asks again
				func() (err error) { described, err = v.Nodes.ForElection(ctx); return err })
		},
		func() (err error) {
			votes, err = v.Ballots.PresentVotes(ctx, action.Without(vacancy.Members, vacancy.Votes[0].Node))
			return err
		})
	if err != nil {
		return result, err
	}
	if unread != nil {
		v.Log.Infof("the nomination goes by what was read last: %v", unread)
	}
	vacancy.Votes = append(vacancy.Votes, votes...)

	// A closed standby cannot send its WAL, so the nomination may leave its vote out, and must then know which nodes
	// are absent. Setup gets no votes in that case, so that it reads which nodes the cluster has.
	certain := vacancy.Votes
	if slices.ContainsFunc(certain, func(o election.Vote) bool { return o.Closed }) {
		certain = nil
	}
	if vacancy.Setup, err = v.Setup(ctx, vacancy.Record, certain); err != nil {
		return result, err
	}

	// A standby that lagged under the last primary loses its rank.
	vacancy.Setup = peers.Ranked(vacancy.Setup, described.HealthyRanks(scores))
	vacancy.Setup.Unfetchable = !v.Outsiders.Fetchable()
	if nomination, forced := v.forcedNomination(permit, vacancy); forced {
		return v.giveFirstScore(ctx, vacancy, nomination, scores)
	}

	// Each further source of votes costs queries or a probe, so it is used only if there is no winner without it:
	// first the shutdown LSN of a primary that has handed over, and then the offline votes of stopped instances.
	nomination := election.Nominate(vacancy)
	if nomination.Node == "" && len(nomination.Awaits) > 0 {
		vacancy = v.withStoppedPrimary(ctx, vacancy)
		nomination = election.Nominate(vacancy)
	}
	if nomination.Node == "" {
		nomination, err = v.Ballots.NominateWithOfflineVotes(ctx, vacancy, nomination)
	}
	if nomination.Node == "" {
		// The election waits, unless an outsider's WAL can replace a vote. A lost primary may return meanwhile, and
		// its CIB must not replace the CIB of this partition.
		waiting := ballot.WaitingNotice(ctx, v.CRM, vacancy, nomination)
		notice, untried := v.Outsiders.Try(ctx, vacancy.Votes[0], nomination.Outcome, waiting)
		unraised := v.List.OutrankLostPrimary(ctx, vacancy.Votes[0].Node, vacancy.Members, vacancy.Record)
		return Nomination{Waiting: notice}, errors.Join(err, untried, unraised)
	}
	return v.giveFirstScore(ctx, vacancy, nomination, scores)
}

// giveFirstScore carries out a nomination.
func (v *Voter) giveFirstScore(
	ctx context.Context, vacancy election.Vacancy, n election.Nomination, scores map[string]int,
) (result Nomination, err error) {
	lagged := n.MayLackWAL(vacancy.Record, scores[n.Node], v.Conf.MaxLag) && !v.State.Get().Permitted
	if lagged && !v.Ballots.ReachesShutdownLSN(ctx, vacancy, n.Node) {
		why := fmt.Sprintf(": %s could be promoted, but did not stream, or lagged by more than maxlag, when there was "+
			"a primary (promotion score %d)", n.Node, scores[n.Node])
		return Nomination{Waiting: nodestatus.Notice{Text: election.StatusNoneWithinLimit.Text(why)}}, nil
	}
	v.Log.Infof("no node has a promotion score, that of %s is now %d: %s", n.Node, election.ScoreFirstStart, n.Reason)
	v.Journal.NoteNomination(n.Node)
	failpoint.Hit("start-nominate")
	result.Renewed, err = v.Scores.Nominate(ctx, n.Node, vacancy.Votes[0].Node, scores)
	if err == nil && n.Outcome.Fetch.Needed() {
		v.Outsiders.ForgetTrial()
	}
	return result, err
}

// withStoppedPrimary adds what is known of a last primary that is a member and has not voted: its vote, if it has
// handed over to this node, and whether it stays down.
func (v *Voter) withStoppedPrimary(ctx context.Context, vacancy election.Vacancy) election.Vacancy {
	voters, record := election.NodesOf(vacancy.Votes), vacancy.Record
	if record == nil || slices.Contains(voters, record.Node) || !slices.Contains(vacancy.Members, record.Node) {
		return vacancy
	}
	e := evidence{votes: vacancy.Votes}
	_ = parallel.Both( // without an answer the election continues to wait
		func() { e.known, _ = v.Records.Published(ctx) },
		func() (err error) { e.ends, err = v.Ballots.ShutdownLSNs(ctx); return err })
	if old, found := e.stoppedPrimary(vacancy.Votes[0], record, voters); found {
		vacancy.Votes = append(vacancy.Votes, old)
	} else if vacancy.MayPassOverLastPrimary() {
		vacancy.LastPrimaryStaysDown = v.Peers.StaysDown(ctx, record.Node)
	}
	return vacancy
}

// NoteWasPrimary records whether the instance was a primary before it was started.
func (v *Voter) NoteWasPrimary(was bool) {
	v.State.Update(func(m *State) { m.WasPrimary = was })
}

// HasCandidacy reports whether anything is left from a time without a primary: an unprompted vote, or the note of
// NoteWasPrimary.
func (v *Voter) HasCandidacy() bool {
	return v.State.Get().WasPrimary || v.Ballots.HasUnpromptedVote()
}

// EndCandidacy removes the unprompted vote and the note of NoteWasPrimary, and forgets a permit. It is for a standby
// that streams. Example: n3 votes LSN 100 while there is no primary, and then streams from n1 again and confirms
// LSN 200. If the vote stayed, the next election could count it, and miss that commit.
func (v *Voter) EndCandidacy(ctx context.Context) {
	v.Ballots.EndCandidacy(ctx)
	v.State.Update(func(m *State) { m.WasPrimary, m.Permitted = false, false })
}

// HasVoted reports whether a node's vote is published.
func (v *Voter) HasVoted(ctx context.Context, node string) bool {
	votes, _ := v.Ballots.PresentVotes(ctx, []string{node})
	return len(votes) > 0
}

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
	"pgsqlms/internal/agent/score"
	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/agent/vote/ballot"
	"pgsqlms/internal/command"
	"pgsqlms/internal/election"
	"pgsqlms/internal/failpoint"
	"pgsqlms/internal/topology"
)

// NominateOptions are the options of Nominate.
type NominateOptions struct {
	Patient      bool                             // wait for the last primary, and for the votes of all nodes that are up
	VerifyScores bool                             // if there are scores, check that the CIB has them
	Abandoned    func(scores map[string]int) bool // reports that the scores prove no primary; nil if they do
}

// Nomination is the result of Nominate.
type Nomination struct {
	Waiting nodestatus.Notice // what is awaited; without a text if nothing is
	Renewed bool              // this node has given itself its score again, to make Pacemaker compute a transition
}

// Nominate votes, and gives the best node a first score. It does so only if no node is promotable, or if o.Abandoned reports
// that the scores prove no primary. A standby site has its primary elsewhere.
func (v *Voter) Nominate(ctx context.Context, o NominateOptions) (result Nomination, err error) {
	if v.Conf.RemotePrimary != "" {
		return result, nil
	}
	ctx = command.WithMaxTimeout(ctx, v.Req.Timeout)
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
	if scored && (o.Abandoned == nil || !o.Abandoned(scores)) {
		if o.VerifyScores {
			v.Scores.RewriteLost(ctx, scores)
		}
		return result, nil
	}
	var promoted bool
	var own ballot.Own
	err = parallel.Both(
		func() { promoted = !scored && v.Peers.IsOtherNodePromoted(ctx, self) },
		func() (err error) { own, err = v.Ballots.OwnVote(ctx, self); return err })
	if err != nil || promoted {
		return result, err
	}
	v.Ballots.NoteUnpromptedVote()
	if err := v.Ballots.VoteOnce(ctx, own.Vote); err != nil {
		return result, err
	}
	vacancy := election.Vacancy{
		Members: members, Votes: []election.Vote{own.Vote}, Record: v.List.RecordForElection(ctx, self, own.Record),
		Guard: v.Conf.SyncGuard, Patient: o.Patient, Waiting: v.Conf.ReplayWait(), Known: own.Known,
	}
	if v.State.Get().WasPrimary {
		vacancy.WerePrimary = []string{own.Vote.Node}
	}
	return v.nominateAmong(ctx, vacancy, scores)
}

// NominateAfterStart nominates a node if none has a promotion score: at a cluster's first start, after all of it was down, and
// when an election waited for this node. This instance is consistent by then, since PostgreSQL accepts no connections before.
func (v *Voter) NominateAfterStart(ctx context.Context, wasPrimary bool) {
	n := v.Req.Notify
	if len(action.Without(n.Promoted, v.Req.Node())) > 0 && len(n.Demote) == 0 {
		return // there is a primary, and it stays one
	}
	if !wasPrimary && (!n.Present() || len(n.Promoted) > 0) {
		return // there is a primary
	}
	ctx, cancel := timing.Part(ctx, timing.NotificationShare)
	defer cancel()
	if wasPrimary { // the monitors try again if this fails
		v.State.Update(func(m *State) { m.WasPrimary = true })
	}
	if len(n.Promote) > 0 {
		return // this transition promotes a node already
	}
	result, err := v.Nominate(ctx, NominateOptions{Patient: true})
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
	certain := vacancy.Votes
	if slices.ContainsFunc(certain, func(o election.Vote) bool { return o.Closed }) {
		certain = nil // the nomination may leave votes out, and must then know which nodes are absent
	}
	if vacancy.Setup, err = v.Setup(ctx, vacancy.Record, certain); err != nil {
		return result, err
	}
	vacancy.Setup = peers.Ranked(vacancy.Setup, score.HealthyRanks(described, scores))
	vacancy.Setup.Unfetchable = !v.Outsiders.Fetchable()
	if n, forced := v.forcedNomination(permit, vacancy); forced {
		return v.giveFirstScore(ctx, vacancy, n, scores)
	}
	n := election.Nominate(vacancy)
	if n.Node == "" && len(n.Awaits) > 0 {
		vacancy.Votes = v.withStoppedPrimary(ctx, vacancy)
		n = election.Nominate(vacancy)
	}
	if n.Node == "" {
		n, err = v.Ballots.NominateWithOfflineVotes(ctx, vacancy, n)
	}
	if n.Node == "" {
		notice, untried := v.Outsiders.Try(ctx, vacancy.Votes[0], n.Outcome, ballot.WaitingNotice(ctx, v.CRM, vacancy, n))
		unraised := v.List.OutrankLostPrimary(ctx, vacancy.Votes[0].Node, vacancy.Members, vacancy.Record)
		return Nomination{Waiting: notice}, errors.Join(err, untried, unraised)
	}
	return v.giveFirstScore(ctx, vacancy, n, scores)
}

// giveFirstScore carries out a nomination.
func (v *Voter) giveFirstScore(
	ctx context.Context, vacancy election.Vacancy, n election.Nomination, scores map[string]int,
) (result Nomination, err error) {
	// With maxlag set, a standby that lagged is nominated only if it is proved to lack nothing. Without, the best one will do.
	lagged := v.Conf.MaxLag > 0 && score.Lagged(scores[n.Node]) && !v.State.Get().Permitted
	if lagged && !n.Outcome.Settled && !v.Ballots.ReachesShutdownLSN(ctx, vacancy, n.Node) {
		why := fmt.Sprintf(": %s could be promoted, but has a promotion score of %d from when there was a primary",
			n.Node, scores[n.Node])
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

// withStoppedPrimary returns the votes, plus that of a primary which has handed over to this node.
func (v *Voter) withStoppedPrimary(ctx context.Context, vacancy election.Vacancy) []election.Vote {
	voters, r := election.NodesOf(vacancy.Votes), vacancy.Record
	if r == nil || slices.Contains(voters, r.Node) || !slices.Contains(vacancy.Members, r.Node) {
		return vacancy.Votes
	}
	e := evidence{votes: vacancy.Votes}
	_ = parallel.Both( // without an answer the election goes on waiting
		func() { e.known, _ = v.Records.Published(ctx) },
		func() (err error) { e.ends, err = v.Ballots.ShutdownLSNs(ctx); return err })
	if old, found := e.stoppedPrimary(vacancy.Votes[0], r, voters); found {
		return append(vacancy.Votes, old)
	}
	return vacancy.Votes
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

// EndCandidacy removes both for a standby that streams: from now on it receives more WAL than its vote says.
func (v *Voter) EndCandidacy(ctx context.Context) {
	v.Ballots.EndCandidacy(ctx)
	v.State.Update(func(m *State) { m.WasPrimary, m.Permitted = false, false })
}

// HasVoted reports whether a node's vote is published.
func (v *Voter) HasVoted(ctx context.Context, node string) bool {
	votes, _ := v.Ballots.PresentVotes(ctx, []string{node})
	return len(votes) > 0
}

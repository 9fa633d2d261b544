package vote

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"pgsqlms/internal/agent/action"
	"pgsqlms/internal/agent/nodestatus"
	"pgsqlms/internal/agent/parallel"
	"pgsqlms/internal/agent/score"
	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/election"
	"pgsqlms/internal/failpoint"
)

// Nominate gives somebody a first score if nobody has any, or anyway. waiting says what
// is awaited when that is not possible yet, and has no text otherwise.
func (vt *Voter) Nominate(ctx context.Context, o Occasion) (result Nomination, err error) {
	self, err := vt.req.NodeName(ctx)
	if err != nil {
		return result, err
	}
	members, err := vt.crm.Members(ctx)
	if err != nil {
		return result, err
	}
	scores, err := vt.scores.Read(ctx, members)
	if err != nil {
		return result, err
	}
	if score.AnyPositive(scores) && (o.Abandoned == nil || !o.Abandoned()) {
		if o.VerifyScores {
			vt.scores.RewriteLost(ctx, scores)
		}
		return result, nil
	}
	var promoted bool
	var me election.Vote
	var record *election.Record
	err = parallel.Beside(
		func() { promoted = !score.AnyPositive(scores) && vt.peers.IsOtherNodePromoted(ctx, self) },
		func() (err error) { me, record, err = vt.ballots.OwnVote(ctx, self); return err })
	if err != nil || promoted {
		return result, err
	}
	vt.ballots.NoteOwnAccord()
	if err := vt.ballots.VoteOnce(ctx, me); err != nil {
		return result, err
	}
	v := election.Vacancy{Members: members, Votes: []election.Vote{me}, Record: vt.list.RecordForElection(ctx, self, record), Guard: vt.conf.SyncGuard, Patient: o.Patient, Waiting: vt.conf.ReplayWait()}
	if vt.state.Get().WasPrimary {
		v.WerePrimary = []string{me.Node}
	}
	return vt.nominateAmong(ctx, v, scores)
}

// nominateAmong counts the votes that stand with this node's own, the only one in v.
func (vt *Voter) nominateAmong(ctx context.Context, v election.Vacancy, scores map[string]int) (result Nomination, err error) {
	votes, err := vt.ballots.PresentVotes(ctx, action.Without(v.Members, v.Votes[0].Node))
	if err != nil {
		return result, err
	}
	v.Votes = append(v.Votes, votes...)
	if v.Setup, err = vt.Setup(ctx, v.Record, v.Votes); err != nil {
		return result, err
	}
	n := election.Nominate(v)
	if n.Node == "" && len(n.Awaits) > 0 {
		v.Votes = vt.withStoppedPrimary(ctx, v)
		n = election.Nominate(v)
	}
	if n.Node == "" {
		n, err = vt.ballots.WithWitnesses(ctx, v, n)
	}
	if n.Node == "" {
		err = errors.Join(err, vt.list.OutrankLostPrimary(ctx, v))
		return Nomination{Waiting: whyWaiting(ctx, vt.crm, v, n)}, err
	}
	if score, scored := scores[n.Node]; scored && vt.lagged(score) && !n.Outcome.Settled && !vt.ballots.ReachesShutdownLSN(ctx, v, n.Node) {
		return Nomination{Waiting: nodestatus.Notice{Text: election.StatusNoneWithinLimit.Text(fmt.Sprintf(": %s could be promoted, but has a promotion score of %d from when there was a primary", n.Node, score))}}, nil
	}
	vt.log.Infof("no node has a promotion score, that of %s is now %d: %s", n.Node, election.ScoreFirstStart, n.Reason)
	vt.journal.NoteNomination(n.Node)
	failpoint.Hit("start-nominate")
	if n.Node == v.Votes[0].Node && scores[n.Node] == election.ScoreFirstStart {
		result.Renewed = true
		if err := vt.scores.TriggerTransition(ctx, n.Node); err != nil {
			return result, err
		}
	}
	return result, vt.crm.SetScore(ctx, n.Node, vt.req.Instance, election.ScoreFirstStart)
}

// withStoppedPrimary are the votes, and that of a primary which has handed over to this node.
func (vt *Voter) withStoppedPrimary(ctx context.Context, v election.Vacancy) []election.Vote {
	voters := election.NodesOf(v.Votes)
	if v.Record == nil || slices.Contains(voters, v.Record.Node) || !slices.Contains(v.Members, v.Record.Node) {
		return v.Votes
	}
	told := evidence{votes: v.Votes}
	_ = parallel.Beside( // without an answer the election goes on waiting
		func() { told.known, _ = vt.records.Published(ctx) },
		func() (err error) { told.ends, err = vt.ballots.ShutdownLSNs(ctx); return err })
	if vote, found := told.stoppedPrimary(v.Votes[0], v.Record, voters); found {
		return append(v.Votes, vote)
	}
	return v.Votes
}

// lagged says whether a score is one with which a standby is not to be promoted because of
// what it may lack, where the administrator has set a limit to that: it lagged, was not
// connected, or has not streamed since a promotion of it was refused. Without a limit the
// best of those that are there will do.
func (vt *Voter) lagged(score int) bool {
	return vt.conf.MaxLag > 0 && slices.Contains([]int{election.ScoreNotReady, election.ScoreNotConnected, election.ScoreBanned}, score)
}

// State is what is remembered for this node's elections.
type State struct {
	WasPrimary bool      `json:"wasPrimary,omitempty"` // before it was started
	Yielded    time.Time `json:"yielded,omitzero"`     // when this node gave its role away after a crash

	// The clone whose promoted role a constraint keeps from this node, see banPromotion.
	SteppedBack string `json:"steppedBack,omitempty"`
}

func (s State) KeptByStart() State { return State{SteppedBack: s.SteppedBack} }

// NoteWasPrimary records whether the instance was a primary before it was started.
func (vt *Voter) NoteWasPrimary(was bool) {
	vt.state.Update(func(m *State) { m.WasPrimary = was })
}

// IsSeeking reports whether anything is left of a time without a primary: a vote, or the claim of a former primary.
func (vt *Voter) IsSeeking() bool {
	return vt.state.Get().WasPrimary || vt.ballots.VotedOfOwnAccord()
}

// StopSeeking takes both back, for a standby that streams: from now on it receives more than its vote says.
func (vt *Voter) StopSeeking(ctx context.Context) {
	vt.ballots.EndCandidacy(ctx)
	vt.NoteWasPrimary(false)
}

// Occasion is what the caller of nominate knows.
type Occasion struct {
	Patient      bool        // wait for the last primary, and for the votes of all nodes that are up
	VerifyScores bool        // if there are scores, look whether they stand in the CIB
	Abandoned    func() bool // reports that the scores prove no primary; nil if they do
}

// Nomination is the result of nominate.
type Nomination struct {
	Waiting nodestatus.Notice // what is awaited; without a text if nothing is
	Renewed bool              // this node has given itself its score again, to make Pacemaker compute a transition
}

// NominateAfterStart finds out who is to be promoted, when nobody has a promotion score: at the
// first start of a cluster, after all of it was down, and when an election waited for
// this node. An instance is up here and so is consistent: PostgreSQL takes no connection
// before.
func (vt *Voter) NominateAfterStart(ctx context.Context, wasPrimary bool) {
	n := vt.req.Notify
	if len(action.Without(n.Promoted, vt.req.Node())) > 0 && len(n.Demote) == 0 {
		return // there is a primary, and it stays one
	}
	if !wasPrimary && (!n.Present() || len(n.Promoted) > 0) {
		return // there is a primary
	}
	ctx, cancel := context.WithTimeout(ctx, 3*timing.AttrdTimeout)
	defer cancel()
	if wasPrimary { // the monitors ask again, should this fail
		vt.state.Update(func(m *State) { m.WasPrimary = true })
	}
	if len(n.Promote) > 0 {
		return // by this very transition
	}
	result, err := vt.Nominate(ctx, Occasion{Patient: true})
	if err != nil {
		vt.log.Warnf("it is not known whether this node should be promoted first: %v", err)
	}
	if result.Waiting.Text != "" {
		vt.log.Infof("%s", result.Waiting.Text)
	}
}

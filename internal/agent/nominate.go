package agent

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"pgsqlms/internal/election"
	"pgsqlms/internal/failpoint"
)

// Pacemaker promotes nobody without a promotion score of 0 or more, and only a primary
// hands out scores. When no node has one, because all of the cluster was down, or
// because an election awaits somebody's vote, the standbys find out by themselves who
// is to be promoted: whoever is started, and every standby's monitor.

// patience is how long the monitors of a standby without a primary still wait for the node
// of the last promotion and for the votes of all nodes that are up. After that the election
// is between those that have voted.
var patience = debounce{looks: 3, span: 30 * time.Second}

// isPatient says whether this monitor still waits as patience has it.
func (sb *standbyMonitor) isPatient() bool {
	return sb.state.get().NoPrimaryCount+1 < sb.req.monitorsFor(patience)
}

// nominate gives somebody a first score if nobody has any, or anyway. waiting says what
// is awaited when that is not possible yet, and has no text otherwise.
func (vt *electionVoter) nominate(ctx context.Context, o occasion) (result nominated, err error) {
	self, err := vt.req.nodeName(ctx)
	if err != nil {
		return result, err
	}
	members, err := vt.crm.Members(ctx)
	if err != nil {
		return result, err
	}
	scores, err := vt.scores.read(ctx, members)
	if err != nil {
		return result, err
	}
	if anyPositive(scores) && (o.abandoned == nil || !o.abandoned()) {
		if o.verifyScores {
			vt.scores.rewriteLost(ctx, scores)
		}
		return result, nil
	}
	var promoted bool
	var me election.Vote
	var record *election.Record
	err = sideBySide(
		func() { promoted = !anyPositive(scores) && vt.peers.someonePromoted(ctx, self) },
		func() (err error) { me, record, err = vt.ballots.ownVote(ctx, self); return err })
	if err != nil || promoted {
		return result, err
	}
	vt.ballots.noteOwnAccord()
	if err := vt.ballots.voteOnce(ctx, me); err != nil {
		return result, err
	}
	v := election.Vacancy{Members: members, Votes: []election.Vote{me}, Record: vt.list.recordForElection(ctx, self, record), Guard: vt.conf.SyncGuard, Patient: o.patient, Waiting: vt.conf.waiting()}
	if vt.state.get().WasPrimary {
		v.WerePrimary = []string{me.Node}
	}
	return vt.nominateAmong(ctx, v, scores)
}

// voteOnce publishes a vote, unless it stands already: an election that waits for somebody is
// looked at by each monitor.
func (bl *ballotBox) voteOnce(ctx context.Context, me election.Vote) error {
	stands, _, err := bl.votesOf(ctx, []string{me.Node}, false)
	if v, given := stands[me.Node]; err == nil && given && v.Ballot() == me.Ballot() {
		return nil
	}
	if err := bl.publishVote(ctx, me); err != nil {
		return err
	}
	return bl.awaitVoteShown(ctx, me)
}

// someonePromoted says whether Pacemaker holds another node for promoted. Its score may be
// gone for a while: an attribute manager that is started again knows none of its own node.
// Where Pacemaker does not say, in the part of a monitor's question that it may take, the
// scores alone tell.
func (pv *peerView) someonePromoted(ctx context.Context, self string) bool {
	promoted, told := pv.promoted(ctx, standbyQueryTimeout/3)
	return told && len(without(promoted, self)) > 0
}

func anyPositive(scores map[string]int) bool {
	for _, score := range scores {
		if score >= 0 {
			return true
		}
	}
	return false
}

// anyPositiveBeside says whether another node than this one could be promoted.
func anyPositiveBeside(scores map[string]int, self string) bool {
	others := maps.Clone(scores)
	delete(others, self)
	return anyPositive(others)
}

// nominateAmong counts the votes that stand with this node's own, the only one in v.
func (vt *electionVoter) nominateAmong(ctx context.Context, v election.Vacancy, scores map[string]int) (result nominated, err error) {
	votes, err := vt.ballots.presentVotes(ctx, without(v.Members, v.Votes[0].Node))
	if err != nil {
		return result, err
	}
	v.Votes = append(v.Votes, votes...)
	if v.Setup, err = vt.setup(ctx, v.Record, v.Votes); err != nil {
		return result, err
	}
	n := election.Nominate(v)
	if n.Node == "" && len(n.Awaits) > 0 {
		v.Votes = vt.withStoppedPrimary(ctx, v)
		n = election.Nominate(v)
	}
	if n.Node == "" {
		n, err = vt.ballots.withWitnesses(ctx, v, n)
	}
	if n.Node == "" {
		err = errors.Join(err, vt.list.outrankLostPrimary(ctx, v))
		return nominated{waiting: whyWaiting(ctx, vt.crm, v, n)}, err
	}
	if score, scored := scores[n.Node]; scored && vt.lagged(score) && !n.Outcome.Settled && !vt.ballots.reachesShutdownLSN(ctx, v, n.Node) {
		return nominated{waiting: notice{text: election.StatusNoneWithinLimit.Text(fmt.Sprintf(": %s could be promoted, but has a promotion score of %d from when there was a primary", n.Node, score))}}, nil
	}
	vt.log.Infof("no node has a promotion score, that of %s is now %d: %s", n.Node, election.ScoreFirstStart, n.Reason)
	vt.journal.nominated(n.Node)
	failpoint.Hit("start-nominate")
	if n.Node == v.Votes[0].Node && scores[n.Node] == election.ScoreFirstStart {
		result.renewed = true
		if err := vt.scores.triggerTransition(ctx, n.Node); err != nil {
			return result, err
		}
	}
	return result, vt.crm.SetScore(ctx, n.Node, vt.req.Instance, election.ScoreFirstStart)
}

// outrankLostPrimary does for an election that waits what a promotion does: the CIB of a primary that was cut off is not to replace
// this one, and what the administrator changes meanwhile. Only a node that has streamed since it joined the cluster knows that its
// CIB is not the older one.
func (sy *listKeeper) outrankLostPrimary(ctx context.Context, v election.Vacancy) error {
	if !sy.records.keepsList() || v.Record == nil || slices.Contains(v.Members, v.Record.Node) || sy.state.get().Outranked {
		return nil
	}
	_, streamed, err := sy.crm.Private(ctx, v.Votes[0].Node, sy.req.attribute(attrKeepsList))
	if err != nil || !streamed {
		return err
	}
	s, err := sy.crm.State(ctx)
	if err != nil || !s.Settled() {
		return err
	}
	err = sy.crm.PreferThisCIB(ctx)
	sy.state.update(func(m *syncrepState) { m.Outranked = err == nil })
	return err
}

// withStoppedPrimary are the votes, and that of a primary which has handed over to this node.
func (vt *electionVoter) withStoppedPrimary(ctx context.Context, v election.Vacancy) []election.Vote {
	voters := election.NodesOf(v.Votes)
	if v.Record == nil || slices.Contains(voters, v.Record.Node) || !slices.Contains(v.Members, v.Record.Node) {
		return v.Votes
	}
	told := evidence{votes: v.Votes}
	_ = sideBySide( // without an answer the election goes on waiting
		func() { told.known, _ = vt.records.published(ctx) },
		func() (err error) { told.ends, err = vt.ballots.shutdownLSNs(ctx); return err })
	if vote, found := told.stoppedPrimary(v.Votes[0], v.Record, voters); found {
		return append(v.Votes, vote)
	}
	return v.Votes
}

// lagged says whether a score is one with which a standby is not to be promoted because of
// what it may lack, where the administrator has set a limit to that: it lagged, was not
// connected, or has not streamed since a promotion of it was refused. Without a limit the
// best of those that are there will do.
func (vt *electionVoter) lagged(score int) bool {
	return vt.conf.MaxLag > 0 && slices.Contains([]int{election.ScoreNotReady, election.ScoreNotConnected, election.ScoreBanned}, score)
}

// reachesShutdownLSN says whether a node holds all that the primary of the record wrote before it
// was shut down, as that one has told: PostgreSQL sends it all to who is connected then.
func (bl *ballotBox) reachesShutdownLSN(ctx context.Context, v election.Vacancy, node string) bool {
	if v.Record == nil {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, attrdTimeout)
	defer cancel()
	end, told, err := bl.position(ctx, v.Record.Node, attrShutdown)
	if err != nil || !told {
		return false
	}
	i := slices.IndexFunc(v.Votes, func(o election.Vote) bool { return o.Node == node })
	return i >= 0 && election.Compare(v.Votes[i].Position, end) == election.Complete
}

// suspend takes the scores away, so that Pacemaker does not ask for a promotion again that
// can only be refused again, until a start or a monitor finds the votes that are awaited.
// A node whose instance is stopped has a score too, and would pass for a candidate.
// This node is banned until it streams or is nominated: a location rule for it would
// make up for any other score.
func (sc *scoreKeeper) suspend(ctx context.Context, self string) error {
	members, err := sc.crm.Members(ctx)
	if err != nil {
		return err
	}
	scores, err := sc.read(ctx, members)
	wanted := map[string]int{}
	for node, score := range scores {
		if score >= 0 {
			wanted[node] = election.ScoreHeld
		}
	}
	wanted[self] = election.ScoreBannedHeld
	failpoint.Hit("promote-hold")
	return errors.Join(err, sc.write(ctx, scores, wanted))
}

// voteState is what is remembered for this node's elections.
type voteState struct {
	WasPrimary bool      `json:"wasPrimary,omitempty"` // before it was started
	Yielded    time.Time `json:"yielded,omitzero"`     // when this node gave its role away after a crash

	// The clone whose promoted role a constraint keeps from this node, see banPromotion.
	SteppedBack string `json:"steppedBack,omitempty"`
}

func (s voteState) keptByStart() voteState { return voteState{SteppedBack: s.SteppedBack} }

// noteWasPrimary records whether the instance was a primary before it was started.
func (vt *electionVoter) noteWasPrimary(was bool) {
	vt.state.update(func(m *voteState) { m.WasPrimary = was })
}

// isSeeking reports whether anything is left of a time without a primary: a vote, or the claim of a former primary.
func (vt *electionVoter) isSeeking() bool {
	return vt.state.get().WasPrimary || vt.ballots.votedOfOwnAccord()
}

// stopSeeking takes both back, for a standby that streams: from now on it receives more than its vote says.
func (vt *electionVoter) stopSeeking(ctx context.Context) {
	vt.ballots.endCandidacy(ctx)
	vt.noteWasPrimary(false)
}

// occasion is what the caller of nominate knows.
type occasion struct {
	patient      bool        // wait for the last primary, and for the votes of all nodes that are up
	verifyScores bool        // if there are scores, look whether they stand in the CIB
	abandoned    func() bool // reports that the scores prove no primary; nil if they do
}

// nominated is the result of nominate.
type nominated struct {
	waiting notice // what is awaited; without a text if nothing is
	renewed bool   // this node has given itself its score again, to make Pacemaker compute a transition
}

// triggerTransition takes back this node's score, which is given again next. After a failed promotion Pacemaker starts the
// instance again and promotes nobody, and it looks anew only when something changes. Only the node itself does so, which
// is not monitored while it is promoted, and not with every monitor: each change breaks off what Pacemaker is at.
func (sc *scoreKeeper) triggerTransition(ctx context.Context, self string) error {
	return sc.crm.SetScore(ctx, self, sc.req.Instance, election.ScoreHeld)
}

package agent

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"pgsqlms/internal/election"
	"pgsqlms/internal/failpoint"
	"pgsqlms/internal/pg"
	"pgsqlms/internal/wal"
	"pgsqlms/metadata"
)

// ownVote is what this node holds, and the record that it was held against.
func (bl *ballotBox) ownVote(ctx context.Context, self string) (election.Vote, *election.Record, error) {
	var record *election.Record
	var knowledge *election.Knowledge
	var recordErr error
	var s pg.Standing
	err := sideBySide(
		func() {
			wait, cancel := context.WithTimeout(ctx, attrdTimeout)
			defer cancel()
			if record, recordErr = bl.records.read(wait); recordErr == nil {
				knowledge, recordErr = bl.records.storeVote(ctx, record, bl.votesFor()...)
			}
		},
		func() (err error) { s, err = bl.server.walPosition(ctx); return err })
	var v election.Vote
	switch {
	case recordErr != nil:
		return election.Vote{}, nil, recordErr
	case pg.IsStartingUp(err):
		v, err = bl.replayingVote(ctx, self, record)
	case err != nil:
		return election.Vote{}, nil, fmt.Errorf("the instance in %s: %w", bl.conf.DataDir, err)
	case !s.Whole():
		return election.Vote{}, nil, fmt.Errorf("%w: it has replayed it up to %s", errReplaying, formatPosition(s.Replayed))
	default:
		v, err = bl.voteOf(self, s)
	}
	v.Serial, v.Knowledge = record.Version().Serial, knowledge
	return v, record, err
}

// votesFor is the candidate of the promotion that this action prepares or carries out. A vote of a node's own accord is for none.
func (bl *ballotBox) votesFor() []string {
	if bl.req.Action == metadata.Promote || bl.req.Action == metadata.Notify {
		return bl.req.Notify.Promote
	}
	return nil
}

// walPosition is what the instance says that it holds, or what its files say where it gives no
// answer: its socket may be gone, its role, or the way in that pg_hba.conf left. Nothing is
// received meanwhile, for the WAL receiver is halted.
func (srv *serverControl) walPosition(ctx context.Context) (pg.Standing, error) {
	s, err := srv.db.Standing(ctx)
	if err == nil || pg.IsStartingUp(err) {
		return s, err
	}
	if inRecovery, lookErr := srv.db.Recovers(); lookErr != nil || !inRecovery {
		return s, err
	}
	onDisk, diskErr := srv.db.StandingOnDisk(ctx)
	if diskErr != nil {
		return s, errors.Join(err, diskErr)
	}
	srv.log.Warnf("PostgreSQL does not say how much WAL it holds, so its files are read: %v", err)
	return onDisk, nil
}

// ownVotePart is the part of a promotion's time in which the instance may still find out
// what it holds; what is left is for the promotion.
const ownVotePart = 0.5

// ownVotePatience is how long whatever else goes wrong is taken for something that passes:
// five times what one question to the cluster may take. ownVoteEvery is the pause between
// two attempts.
const (
	ownVotePatience = 5 * attrdTimeout
	ownVoteEvery    = connectInterval
)

// awaitOwnVote waits for an instance that still replays what it found at its start, and
// tries again what fails: a promotion that cannot count its own vote takes the scores of
// all nodes away, which one slow process is no reason for. A record that is not to be
// understood does not pass.
func (vt *electionVoter) awaitOwnVote(ctx context.Context, self string) (v election.Vote, r *election.Record, err error) {
	if err := vt.receiver.renew(ctx); err != nil {
		return v, r, err
	}
	wait, cancel := part(ctx, ownVotePart)
	defer cancel()
	var asked error
	var failing time.Time // since when
	err = poll(wait, ownVoteEvery, func() (bool, error) {
		if v, r, asked = vt.ballots.ownVote(ctx, self); asked == nil && v.Replays {
			asked = errReplaying
		}
		switch {
		case asked == nil:
			return true, nil
		case errors.Is(asked, errReplaying):
			failing = time.Time{}
			return false, nil
		case errors.Is(asked, election.ErrRecord):
			return false, asked
		case failing.IsZero():
			failing = time.Now()
		case time.Since(failing) > ownVotePatience:
			return false, asked
		}
		vt.log.Infof("this node cannot tell yet how much WAL it holds: %v", asked)
		return false, nil
	})
	if errors.Is(err, context.DeadlineExceeded) && asked != nil {
		err = asked
	}
	return v, r, err
}

// errReplaying: the instance has not yet come to the end of the WAL it had when it was
// started, so it cannot tell how much it holds.
var errReplaying = errors.New("PostgreSQL still replays the WAL it found at its start")

func (bl *ballotBox) voteOf(self string, s pg.Standing) (election.Vote, error) {
	history, err := bl.server.history(s.End.Timeline)
	if err != nil {
		return election.Vote{}, err
	}
	return election.Vote{Node: self, Position: s.End, History: history, Known: s.Known, Reigns: s.Primary}, nil
}

// publishVote writes what PAF has no room for first: who sees the vote can then see
// the ballot too.
func (bl *ballotBox) publishVote(ctx context.Context, v election.Vote) error {
	ctx, cancel := context.WithTimeout(ctx, attrdTimeout)
	defer cancel()
	if v.Replays {
		bl.log.Infof("this node still replays its WAL, which ends before %s, and cannot be promoted yet", formatPosition(v.Position))
	} else {
		bl.log.Infof("this node votes: WAL up to %s", formatPosition(v.Position))
	}
	bl.journal.holds(v.Position)
	if err := bl.crm.SetPrivate(ctx, v.Node, bl.req.attribute(attrBallot), v.Ballot()); err != nil {
		return err
	}
	failpoint.Hit("notify-ballot")
	return bl.crm.SetPrivate(ctx, v.Node, bl.req.attribute(attrVote), v.Position.String())
}

// votes waits for the votes of others. A node that has given none counts as absent; an
// attribute manager that cannot be asked is an error.
func (bl *ballotBox) votes(ctx context.Context, others []string) ([]election.Vote, error) {
	wait, cancel := context.WithTimeout(ctx, attrdTimeout)
	defer cancel()
	var found map[string]election.Vote
	var missing map[string]error
	asked := errNoAnswer
	last := time.Now().Add(attrdTimeout * 3 / 4) // by when the votes that there are have to do
	_ = poll(wait, attrdPollInterval, func() (bool, error) {
		f, m, err := bl.votesOf(wait, others, time.Now().Before(last))
		if err == nil {
			found, missing, asked = f, m, nil
		} else if wait.Err() == nil {
			asked = err
		}
		return asked == nil && len(missing) == 0, nil
	})
	if errors.Is(asked, errNoAnswer) {
		asked = fmt.Errorf("%w within %s", asked, attrdTimeout)
	}
	if asked != nil {
		return nil, asked
	}
	for _, node := range others {
		if why, ok := missing[node]; ok {
			bl.log.Warnf("%s counts as absent: %v within %s", node, why, attrdTimeout)
			continue
		}
		bl.log.Infof("vote of %s: WAL up to %s", node, formatPosition(found[node].Position))
	}
	return inOrder(others, found), nil
}

// presentVotes are the votes that stand at this moment.
func (bl *ballotBox) presentVotes(ctx context.Context, nodes []string) ([]election.Vote, error) {
	ctx, cancel := context.WithTimeout(ctx, attrdTimeout)
	defer cancel()
	found, _, err := bl.votesOf(ctx, nodes, false)
	return inOrder(nodes, found), err
}

// presentTimelines are the votes that stand, for a switchover: it wants to know the numbers of timelines that others may have
// begun, and no ballot tells more of them.
func (bl *ballotBox) presentTimelines(ctx context.Context, nodes []string) (votes []election.Vote, err error) {
	if len(nodes) == 0 {
		return nil, nil
	}
	ctx, cancel := context.WithTimeout(ctx, attrdTimeout)
	defer cancel()
	positions, err := bl.crm.PrivateOfAll(ctx, bl.req.attribute(attrVote))
	for _, node := range nodes {
		if p, unread := wal.ParsePosition(positions[node]); unread == nil {
			votes = append(votes, election.Vote{Node: node, Position: p, History: wal.History{Timeline: p.Timeline}})
		}
	}
	return votes, err
}

func inOrder(nodes []string, found map[string]election.Vote) []election.Vote {
	var votes []election.Vote
	for _, node := range nodes {
		if v, ok := found[node]; ok {
			votes = append(votes, v)
		}
	}
	return votes
}

// errNoVote says that the node has published no vote, or none that can be read;
// errNoAnswer, that nobody could tell.
var (
	errNoVote   = errors.New("no vote")
	errNoAnswer = errors.New("the attribute manager does not answer")
)

// votesOf are the votes that nodes have published, and why there is none of the others; of
// all of them together, as long as one is missing, there is none. Who voted had a ballot
// before, so the votes are asked for first.
func (bl *ballotBox) votesOf(ctx context.Context, nodes []string, together bool) (found map[string]election.Vote, missing map[string]error, err error) {
	found, missing = map[string]election.Vote{}, map[string]error{}
	if len(nodes) == 0 {
		return found, missing, nil
	}
	positions, err := bl.crm.PrivateOfAll(ctx, bl.req.attribute(attrVote))
	if err != nil {
		return nil, nil, err
	}
	voted := slices.DeleteFunc(slices.Clone(nodes), func(n string) bool { return positions[n] == "" })
	if together && len(voted) < len(nodes) {
		voted, positions = nil, nil
	}
	var ballots map[string]string
	if len(voted) > 0 {
		if ballots, err = bl.crm.PrivateOfAll(ctx, bl.req.attribute(attrBallot)); err != nil {
			return nil, nil, err
		}
	}
	for _, node := range nodes {
		if v, why := bl.voteIn(node, positions[node], ballots[node]); why != nil {
			missing[node] = why
		} else {
			found[node] = v
		}
	}
	return found, missing, nil
}

// voteIn is what a node has published. Without a ballot it is a vote of PAF's agent; with
// one that belongs to another vote, it is on its way.
func (bl *ballotBox) voteIn(node, position, ballot string) (election.Vote, error) {
	if position == "" {
		return election.Vote{}, errNoVote
	}
	p, err := wal.ParsePosition(position)
	if err != nil {
		return election.Vote{}, fmt.Errorf("%w: attribute %s of %s: %w", errNoVote, bl.req.attribute(attrVote), node, err)
	}
	if ballot == "" {
		return election.Vote{Node: node, Position: p}, nil
	}
	v, err := election.ParseBallot(node, ballot)
	if err != nil {
		return election.Vote{}, fmt.Errorf("%w: %w", errNoVote, err)
	}
	if v.Position != p {
		return election.Vote{}, errNoVote
	}
	return v, nil
}

// position is a private attribute that holds a position.
func (bl *ballotBox) position(ctx context.Context, node, name string) (wal.Position, bool, error) {
	value, ok, err := bl.crm.Private(ctx, node, bl.req.attribute(name))
	if err != nil || !ok {
		return wal.Position{}, false, err
	}
	p, err := wal.ParsePosition(value)
	if err != nil {
		return wal.Position{}, false, fmt.Errorf("attribute %s of %s: %w", bl.req.attribute(name), node, err)
	}
	return p, true, nil
}

// ballotState is what is remembered of the votes that this node has published or asked for.
type ballotState struct {
	Voted bool `json:"voted,omitempty"` // this node's vote of its own accord may still be published

	Summoned    time.Time     `json:"summoned,omitzero"`      // when it asked stopped standbys where their WAL ends
	SummonedFor time.Duration `json:"summoned_for,omitempty"` // how long their answers count
	Testified   bool          `json:"testified,omitempty"`    // it is such a standby, and has answered

	// The votes of the last promotion are still to be taken back.
	Published bool      `json:"published,omitempty"`
	CutShort  time.Time `json:"cutShort,omitzero"` // when a monitor had too little time for that
}

// noteOwnAccord records that this node is about to vote without being asked. It takes that vote back when it streams again.
func (bl *ballotBox) noteOwnAccord() { bl.state.save(func(m *ballotState) { m.Voted = true }) }

// noteOnRequest records that this node's vote was given for a promotion, and stays while the node streams.
func (bl *ballotBox) noteOnRequest() { bl.state.update(func(m *ballotState) { m.Voted = false }) }

// votedOfOwnAccord reports whether such a vote may still be published.
func (bl *ballotBox) votedOfOwnAccord() bool { return bl.state.get().Voted }

// endCandidacy takes back a vote of this node's own accord, and ends its request to stopped standbys.
func (bl *ballotBox) endCandidacy(ctx context.Context) {
	voted := bl.state.get().Voted && !bl.withdraw(ctx)
	bl.state.update(func(m *ballotState) { m.Voted, m.Summoned = voted, time.Time{} })
}

// scheduleCleanup has one of the primary's next monitors delete the published votes.
func (bl *ballotBox) scheduleCleanup() { bl.state.update(func(m *ballotState) { m.Published = true }) }

// attrdAnswers reports whether this node's vote can be read.
func (bl *ballotBox) attrdAnswers(ctx context.Context) bool {
	_, _, err := bl.crm.Private(ctx, bl.req.Node(), bl.req.attribute(attrVote))
	return err == nil
}

// The private node attributes of an election. Those that PAF has too keep its name and form, as both agents run in one cluster
// during a migration.
const (
	attrVote     = "lsn_location" // PAF's: <timeline>#<lsn in decimal>
	attrBallot   = "ballot"       // what a vote says of its node's timelines; election.Vote's Ballot
	attrShutdown = "shutdown_lsn" // where the WAL of a demoted primary ended, same form
	attrSummons  = "summons"      // an election wants to know where the WAL of this stopped instance ends; see witness.go
	attrWitness  = "witness"      // the answer
)

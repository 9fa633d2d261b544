package ballot

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"pgsqlms/internal/agent/action"
	"pgsqlms/internal/agent/judge"
	"pgsqlms/internal/agent/parallel"
	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/election"
	"pgsqlms/internal/failpoint"
	"pgsqlms/internal/pg"
	"pgsqlms/internal/wal"
	"pgsqlms/metadata"
)

// OwnVote is what this node holds, and the record that it was held against.
func (b *Box) OwnVote(ctx context.Context, self string) (election.Vote, *election.Record, error) {
	var record *election.Record
	var knowledge *election.Knowledge
	var recordErr error
	var s pg.WALPosition
	err := parallel.Beside(
		func() {
			wait, cancel := context.WithTimeout(ctx, timing.AttrdTimeout)
			defer cancel()
			if record, recordErr = b.records.Read(wait); recordErr == nil {
				knowledge, recordErr = b.records.StoreVote(ctx, record, b.candidates()...)
			}
		},
		func() (err error) { s, err = b.server.WALPosition(ctx); return err })
	var v election.Vote
	switch {
	case recordErr != nil:
		return election.Vote{}, nil, recordErr
	case pg.IsStartingUp(err):
		v, err = b.replayingVote(ctx, self, record)
	case err != nil:
		return election.Vote{}, nil, fmt.Errorf("the instance in %s: %w", b.conf.DataDir, err)
	case !s.EndKnown():
		return election.Vote{}, nil, fmt.Errorf("%w: it has replayed it up to %s", ErrReplaying, action.FormatPosition(s.Replayed))
	default:
		v, err = b.voteOf(self, s)
	}
	v.Serial, v.Knowledge = record.Version().Serial, knowledge
	return v, record, err
}

// candidates is the candidate of the promotion that this action prepares or carries out. A vote of a node's own accord is for none.
func (b *Box) candidates() []string {
	if b.req.Action == metadata.Promote || b.req.Action == metadata.Notify {
		return b.req.Notify.Promote
	}
	return nil
}

// ErrReplaying: the instance has not yet come to the end of the WAL it had when it was
// started, so it cannot tell how much it holds.
var ErrReplaying = errors.New("PostgreSQL still replays the WAL it found at its start")

func (b *Box) voteOf(self string, s pg.WALPosition) (election.Vote, error) {
	history, err := b.server.History(s.End.Timeline)
	if err != nil {
		return election.Vote{}, err
	}
	return election.Vote{Node: self, Position: s.End, History: history, Known: s.Known, IsPrimary: s.Primary}, nil
}

// PublishVote writes what PAF has no room for first: who sees the vote can then see
// the ballot too.
func (b *Box) PublishVote(ctx context.Context, v election.Vote) error {
	ctx, cancel := context.WithTimeout(ctx, timing.AttrdTimeout)
	defer cancel()
	if v.Replays {
		b.log.Infof("this node still replays its WAL, which ends before %s, and cannot be promoted yet", action.FormatPosition(v.Position))
	} else {
		b.log.Infof("this node votes: WAL up to %s", action.FormatPosition(v.Position))
	}
	b.journal.NotePosition(v.Position)
	if err := b.crm.SetPrivate(ctx, v.Node, b.req.Attribute(attrBallot), v.Ballot()); err != nil {
		return err
	}
	failpoint.Hit("notify-ballot")
	return b.crm.SetPrivate(ctx, v.Node, b.req.Attribute(AttrVote), v.Position.String())
}

// Votes waits for the votes of others. A node that has given none counts as absent; an
// attribute manager that cannot be readErr is an error.
func (b *Box) Votes(ctx context.Context, others []string) ([]election.Vote, error) {
	wait, cancel := context.WithTimeout(ctx, timing.AttrdTimeout)
	defer cancel()
	var found map[string]election.Vote
	var missing map[string]error
	readErr := ErrNoAnswer
	partialFrom := time.Now().Add(timing.AttrdTimeout * 3 / 4) // by when the votes that there are have to do
	_ = timing.Poll(wait, timing.AttrdPollInterval, func() (bool, error) {
		f, m, err := b.readVotes(wait, others, time.Now().Before(partialFrom))
		if err == nil {
			found, missing, readErr = f, m, nil
		} else if wait.Err() == nil {
			readErr = err
		}
		return readErr == nil && len(missing) == 0, nil
	})
	if errors.Is(readErr, ErrNoAnswer) {
		readErr = fmt.Errorf("%w within %s", readErr, timing.AttrdTimeout)
	}
	if readErr != nil {
		return nil, readErr
	}
	for _, node := range others {
		if why, ok := missing[node]; ok {
			b.log.Warnf("%s counts as absent: %v within %s", node, why, timing.AttrdTimeout)
			continue
		}
		b.log.Infof("vote of %s: WAL up to %s", node, action.FormatPosition(found[node].Position))
	}
	return inOrder(others, found), nil
}

// PresentVotes are the votes that stand at this moment.
func (b *Box) PresentVotes(ctx context.Context, nodes []string) ([]election.Vote, error) {
	ctx, cancel := context.WithTimeout(ctx, timing.AttrdTimeout)
	defer cancel()
	found, _, err := b.readVotes(ctx, nodes, false)
	return inOrder(nodes, found), err
}

// PresentTimelines are the votes that stand, for a switchover: it wants to know the numbers of timelines that others may have
// begun, and no ballot tells more of them.
func (b *Box) PresentTimelines(ctx context.Context, nodes []string) (votes []election.Vote, err error) {
	if len(nodes) == 0 {
		return nil, nil
	}
	ctx, cancel := context.WithTimeout(ctx, timing.AttrdTimeout)
	defer cancel()
	positions, err := b.crm.PrivateOfAll(ctx, b.req.Attribute(AttrVote))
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
// ErrNoAnswer, that nobody could tell.
var (
	errNoVote   = errors.New("no vote")
	ErrNoAnswer = errors.New("the attribute manager does not answer")
)

// readVotes are the votes that nodes have published, and why there is none of the others; of
// all of them allOrNone, as long as one is missing, there is none. Who voted had a ballot
// before, so the votes are readErr for first.
func (b *Box) readVotes(ctx context.Context, nodes []string, allOrNone bool) (found map[string]election.Vote, missing map[string]error, err error) {
	found, missing = map[string]election.Vote{}, map[string]error{}
	if len(nodes) == 0 {
		return found, missing, nil
	}
	positions, err := b.crm.PrivateOfAll(ctx, b.req.Attribute(AttrVote))
	if err != nil {
		return nil, nil, err
	}
	voted := slices.DeleteFunc(slices.Clone(nodes), func(n string) bool { return positions[n] == "" })
	if allOrNone && len(voted) < len(nodes) {
		voted, positions = nil, nil
	}
	var ballots map[string]string
	if len(voted) > 0 {
		if ballots, err = b.crm.PrivateOfAll(ctx, b.req.Attribute(attrBallot)); err != nil {
			return nil, nil, err
		}
	}
	for _, node := range nodes {
		if v, why := b.parseVote(node, positions[node], ballots[node]); why != nil {
			missing[node] = why
		} else {
			found[node] = v
		}
	}
	return found, missing, nil
}

// parseVote is what a node has published. Without a ballot it is a vote of PAF's agent; with
// one that belongs to another vote, it is on its way.
func (b *Box) parseVote(node, position, ballot string) (election.Vote, error) {
	if position == "" {
		return election.Vote{}, errNoVote
	}
	p, err := wal.ParsePosition(position)
	if err != nil {
		return election.Vote{}, fmt.Errorf("%w: attribute %s of %s: %w", errNoVote, b.req.Attribute(AttrVote), node, err)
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

// Position is a private attribute that holds a position.
func (b *Box) Position(ctx context.Context, node, name string) (wal.Position, bool, error) {
	value, ok, err := b.crm.Private(ctx, node, b.req.Attribute(name))
	if err != nil || !ok {
		return wal.Position{}, false, err
	}
	p, err := wal.ParsePosition(value)
	if err != nil {
		return wal.Position{}, false, fmt.Errorf("attribute %s of %s: %w", b.req.Attribute(name), node, err)
	}
	return p, true, nil
}

// State is what is remembered of the votes that this node has published or readErr for.
type State struct {
	Voted bool `json:"voted,omitempty"` // this node's vote of its own accord may still be published

	LSNRequestedAt      time.Time     `json:"summoned,omitzero"`      // when it readErr stopped standbys where their WAL ends
	LSNRequestValidFor  time.Duration `json:"summoned_for,omitempty"` // how long their answers count
	OfflineLSNPublished bool          `json:"testified,omitempty"`    // it is such a standby, and has answered

	// The votes of the last promotion are still to be taken back.
	CleanupDue        bool      `json:"published,omitempty"`
	CleanupTimedOutAt time.Time `json:"cutShort,omitzero"` // when a monitor had too little time for that
}

// NoteUnpromptedVote records that this node is about to vote without being readErr. It takes that vote back when it streams again.
func (b *Box) NoteUnpromptedVote() { b.state.Save(func(m *State) { m.Voted = true }) }

// NoteRequestedVote records that this node's vote was given for a promotion, and stays while the node streams.
func (b *Box) NoteRequestedVote() { b.state.Update(func(m *State) { m.Voted = false }) }

// HasUnpromptedVote reports whether such a vote may still be published.
func (b *Box) HasUnpromptedVote() bool { return b.state.Get().Voted }

// EndCandidacy takes back a vote of this node's own accord, and ends its request to stopped standbys.
func (b *Box) EndCandidacy(ctx context.Context) {
	voted := b.state.Get().Voted && !b.Withdraw(ctx)
	b.state.Update(func(m *State) { m.Voted, m.LSNRequestedAt = voted, time.Time{} })
}

// ScheduleCleanup has one of the primary's next monitors delete the published votes.
func (b *Box) ScheduleCleanup() { b.state.Update(func(m *State) { m.CleanupDue = true }) }

// AttrdAnswers reports whether this node's vote can be read.
func (b *Box) AttrdAnswers(ctx context.Context) bool {
	_, _, err := b.crm.Private(ctx, b.req.Node(), b.req.Attribute(AttrVote))
	return err == nil
}

// The private node attributes of an election. Those that PAF has too keep its name and form, as both agents run in one cluster
// during a migration.
const (
	AttrVote       = "lsn_location" // PAF's: <timeline>#<lsn in decimal>
	attrBallot     = "ballot"       // what a vote says of its node's timelines; election.Vote's Ballot
	AttrShutdown   = "shutdown_lsn" // where the WAL of a demoted primary ended, same form
	attrLSNRequest = "summons"      // an election wants to know where the WAL of this stopped instance ends; see witness.go
	attrOfflineLSN = "witness"      // the answer
)

// VoteOnce publishes a vote, unless it published already: an election that waits for somebody is
// looked at by each monitor.
func (b *Box) VoteOnce(ctx context.Context, me election.Vote) error {
	published, _, err := b.readVotes(ctx, []string{me.Node}, false)
	if v, given := published[me.Node]; err == nil && given && v.Ballot() == me.Ballot() {
		return nil
	}
	if err := b.PublishVote(ctx, me); err != nil {
		return err
	}
	return b.AwaitPublished(ctx, me)
}

// AwaitPublished waits until both parts of a vote can be read back.
func (b *Box) AwaitPublished(ctx context.Context, v election.Vote) error {
	return parallel.Each([][2]string{{attrBallot, v.Ballot()}, {AttrVote, v.Position.String()}}, func(part [2]string) error {
		return b.peers.AwaitAttribute(ctx, v.Node, b.req.Attribute(part[0]), part[1])
	})
}

// VoteForPAF is for a switchover's candidate that runs PAF: it wants a vote from every node,
// none of which holds more than it does after the old primary's clean shutdown. Given before
// that, with the WAL there is by then, it costs the clients no time. The ballot, of no record,
// keeps it from being counted in a later election.
func (b *Box) VoteForPAF(ctx context.Context, self string) error {
	t := b.req.Transition()
	if b.req.Notify.Problem() != nil || t.Kind != election.Switchover || self == t.Candidate || !slices.Contains(t.Voters, self) {
		return nil
	}
	failpoint.Hit("notify-vote")
	s, err := b.db.WALPosition(ctx)
	if err != nil {
		return fmt.Errorf("this node cannot vote: %w", err)
	}
	v, err := b.voteOf(self, s)
	if err != nil {
		return fmt.Errorf("this node cannot vote: %w", err)
	}
	return b.PublishVote(ctx, v)
}

// replayingVote is the vote of a node whose server accepts no connections yet. Its files tell what it holds. If there is
// more than can be read in time, or nobody needs to know, the vote names the end of the last file: this node then counts
// as one that may hold more than the others, and never wins by it.
func (b *Box) replayingVote(ctx context.Context, self string, record *election.Record) (election.Vote, error) {
	end, err := b.server.Replay.WALEnd(ctx, b.conf.SyncGuard && record.SettledBy(action.Without(b.req.Transition().Voters, self)))
	if err != nil {
		return election.Vote{}, err
	}
	history, err := b.server.History(end.Timeline)
	return election.Vote{Node: self, Position: end, History: history, Replays: true}, err
}

// CleanUp deletes what was published for the last promotion, and scores that PAF left
// for ever. What could not be deleted is tried again by a later monitor, of the nodes
// that are there then. A value that stays meanwhile is harmless: the next promotion is on
// a higher timeline. A node that was off meanwhile has its score of PAF's when it joins,
// perhaps the primary's: so all of it is done again where learn sees a node appear.
func (b *Box) CleanUp(ctx context.Context) {
	m := b.state.Get()
	if !m.CleanupDue || system.Within(b.host, m.CleanupTimedOutAt, timing.VerifyInterval) {
		return
	}
	private := parallel.Each([][]string{{AttrVote, attrBallot}, {AttrShutdown}}, func(names []string) (err error) {
		for _, name := range names { // a vote without its ballot would pass for PAF's
			values, readErr := b.crm.PrivateOfAll(ctx, b.req.Attribute(name))
			err = errors.Join(err, readErr)
			for _, node := range slices.Sorted(maps.Keys(values)) {
				err = errors.Join(err, b.crm.DeletePrivate(ctx, node, b.req.Attribute(name)))
			}
		}
		return err
	})
	permanent := b.scores.DeletePermanent(ctx)
	if err := errors.Join(private, permanent); err != nil {
		b.log.Infof("the votes of the last promotion could not be taken back: %v", err)
		if ctx.Err() != nil { // so many programs with each monitor would keep a busy machine busy
			b.state.Update(func(m *State) { m.CleanupTimedOutAt = b.host.Now() })
		}
		return
	}
	b.state.Update(func(m *State) { m.CleanupDue = false })
}

// earlyVotesTimeout is how long votes are waited for before a promotion begins. They are given
// at the same time, by notifications that Pacemaker waits for anyway, in some tens of
// milliseconds; but a cluster under load runs one notification after the other
// (load-threshold), and then the others' may come after this one.
const earlyVotesTimeout = 400 * time.Millisecond

// EarlyVotes waits for the votes of all nodes. If one is still missing when the time is over, it returns none.
func (b *Box) EarlyVotes(ctx context.Context, nodes []string) (votes []election.Vote, err error) {
	began := time.Now()
	wait, cancel := context.WithTimeout(ctx, timing.AttrdTimeout)
	defer cancel()
	err = timing.Poll(wait, timing.AttrdPollInterval, func() (bool, error) {
		found, missing, err := b.readVotes(wait, nodes, true)
		if votes = inOrder(nodes, found); len(missing) > 0 {
			votes = nil
		}
		return len(missing) == 0 || time.Since(began) > earlyVotesTimeout, err
	})
	return votes, err
}

// Withdraw takes this node's vote back, and says whether it could: an instance that is
// down cannot be promoted, and must not be nominated. Nor are its monitors' misses those
// of the next. A failure is no reason to fail a stop.
func (b *Box) Withdraw(ctx context.Context) bool {
	self := b.req.Node()
	if self == "" {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, timing.WithdrawTimeout)
	defer cancel()
	err := parallel.Each([]string{AttrVote, attrBallot, judge.AttrMisses}, func(name string) error {
		return b.crm.DeletePrivate(ctx, self, b.req.Attribute(name))
	})
	if err != nil {
		b.log.Infof("the vote of this node could not be taken back: %v", err)
	}
	return err == nil
}

package ballot

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"pgsqlms/internal/agent/action"
	"pgsqlms/internal/agent/parallel"
	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/election"
	"pgsqlms/internal/pg/wal"
)

// errNoVote means that a node has published no readable vote, and ErrNoAnswer that attrd could not be asked.
var (
	errNoVote   = errors.New("no vote")
	ErrNoAnswer = errors.New("the attribute manager does not answer")
)

// Votes waits for the votes of the given nodes. A node without a vote counts as absent, but an attrd that does not
// answer is an error.
//
// A missing vote is awaited for timing.AttrdTimeout (2 s), and then for one more answer of attrd. A voter's
// notification ends only when its vote has gone round the cluster, so slowness cannot hide a vote from that last query.
func (b *Box) Votes(ctx context.Context, others []string) ([]election.Vote, error) {
	var found map[string]election.Vote
	var missing map[string]error
	err := timing.AwaitAttributes(ctx, func(ctx context.Context, last bool) (_ bool, err error) {
		found, missing, err = b.readVotes(ctx, others, !last)
		return len(missing) == 0, err
	})
	if errors.Is(err, context.DeadlineExceeded) {
		return nil, fmt.Errorf("%w: %w", ErrNoAnswer, err)
	}
	if err != nil {
		return nil, err
	}
	for _, node := range others {
		if why, ok := missing[node]; ok {
			b.Log.Warnf("%s counts as absent: %v within %s", node, why, timing.AttrdTimeout)
			continue
		}
		b.Log.Infof("vote of %s: WAL up to %s", node, action.FormatPosition(found[node].Position))
	}
	return inOrder(others, found), nil
}

// earlyVotesTimeout is how long EarlyVotes waits. All nodes vote at once, within some tens of milliseconds, in
// notifications that Pacemaker waits for anyway. But under load Pacemaker runs one notification after the other
// (load-threshold). The notification of n3 may then begin only when the notification of n2 has ended, so a longer wait
// on n2 would be in vain.
const earlyVotesTimeout = 800 * time.Millisecond

// EarlyVotes waits briefly for the votes of all given nodes. If one is still missing then, it returns none.
func (b *Box) EarlyVotes(ctx context.Context, nodes []string) (votes []election.Vote, err error) {
	began := time.Now()
	wait, cancel := timing.ForQuery(ctx)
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

// PresentVotes returns the votes that are published now.
func (b *Box) PresentVotes(ctx context.Context, nodes []string) ([]election.Vote, error) {
	ctx, cancel := timing.ForQuery(ctx)
	defer cancel()
	found, _, err := b.readVotes(ctx, nodes, false)
	return inOrder(nodes, found), err
}

// Changes returns the nodes whose votes are no longer published, and the nodes that have given another vote. A
// promotion reads the votes twice on purpose, because a voter's hold may run out after the first read. Package vote has
// the example, at checkVotesUnchanged.
func (b *Box) Changes(ctx context.Context, votes []election.Vote) (withdrawn, replaced []string, err error) {
	// The two attributes can be read at the same time. A vote that is just being replaced or withdrawn differs in one
	// of them, or has not changed yet.
	var positions, ballots map[string]string
	var ballotsErr error
	err = parallel.Both(
		func() { ballots, ballotsErr = b.CRM.PrivateOfAll(ctx, b.Req.Attribute(attrBallot)) },
		func() (err error) { positions, err = b.CRM.PrivateOfAll(ctx, b.Req.Attribute(attrVote)); return err })
	if err = cmp.Or(err, ballotsErr); err != nil {
		return nil, nil, err
	}
	for _, was := range votes {
		now, unread := b.parseVote(was.Node, positions[was.Node], ballots[was.Node])
		now.Closed = was.Closed // a standby may open without having received anything
		unchanged := unread == nil && now.Ballot() == was.Ballot()
		positionDeleted := positions[was.Node] == ""
		onlyBallotDeleted := ballots[was.Node] == "" && now.Position == was.Position
		switch {
		case unchanged:
		case positionDeleted, onlyBallotDeleted:
			withdrawn = append(withdrawn, was.Node)
		default:
			replaced = append(replaced, was.Node)
		}
	}
	return withdrawn, replaced, nil
}

// PresentTimelines returns the published votes without their ballots. A switchover needs only the timeline numbers that
// other nodes may have used.
func (b *Box) PresentTimelines(ctx context.Context, nodes []string) (votes []election.Vote, err error) {
	if len(nodes) == 0 {
		return nil, nil
	}
	positions, err := b.CRM.PrivateOfAll(ctx, b.Req.Attribute(attrVote))
	for _, node := range nodes {
		if p, unread := wal.ParsePosition(positions[node]); unread == nil {
			votes = append(votes, election.Vote{Node: node, Position: p, History: wal.History{Timeline: p.Timeline}})
		}
	}
	return votes, err
}

// attrdAnswers reports whether this node's vote can be read.
func (b *Box) attrdAnswers(ctx context.Context) bool {
	_, _, err := b.CRM.Private(ctx, b.Req.Node(), b.Req.Attribute(attrVote))
	return err == nil
}

// VotePosition returns the position in a node's vote, and whether it has published one. It does not read the ballot.
func (b *Box) VotePosition(ctx context.Context, node string) (wal.Position, bool, error) {
	return b.readPosition(ctx, node, attrVote)
}

// readPosition returns the position in one of a node's private attributes, and whether the attribute exists.
func (b *Box) readPosition(ctx context.Context, node, name string) (wal.Position, bool, error) {
	value, ok, err := b.CRM.Private(ctx, node, b.Req.Attribute(name))
	if err != nil || !ok {
		return wal.Position{}, false, err
	}
	p, err := wal.ParsePosition(value)
	if err != nil {
		return wal.Position{}, false, fmt.Errorf("attribute %s of %s: %w", b.Req.Attribute(name), node, err)
	}
	return p, true, nil
}

// readVotes returns the votes that nodes have published, and for each other node the reason why it has none. With
// allOrNone it reads no ballots and returns no votes as long as a vote is missing.
func (b *Box) readVotes(
	ctx context.Context, nodes []string, allOrNone bool,
) (found map[string]election.Vote, missing map[string]error, err error) {
	found, missing = map[string]election.Vote{}, map[string]error{}
	if len(nodes) == 0 {
		return found, missing, nil
	}

	// The positions are read first, because they are written last. In the other order, n3 could publish both attributes
	// between the two reads, and n2 would find a position without a ballot.
	positions, err := b.CRM.PrivateOfAll(ctx, b.Req.Attribute(attrVote))
	if err != nil {
		return nil, nil, err
	}
	voted := slices.DeleteFunc(slices.Clone(nodes), func(n string) bool { return positions[n] == "" })
	if allOrNone && len(voted) < len(nodes) {
		voted, positions = nil, nil
	}
	var ballots map[string]string
	if len(voted) > 0 {
		if ballots, err = b.readBallots(ctx, voted, positions); err != nil {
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

// readBallots returns the ballots, and removes from positions the votes that were withdrawn meanwhile.
func (b *Box) readBallots(
	ctx context.Context, voted []string, positions map[string]string,
) (map[string]string, error) {
	ballots, err := b.CRM.PrivateOfAll(ctx, b.Req.Attribute(attrBallot))
	if err != nil || !slices.ContainsFunc(voted, func(node string) bool { return ballots[node] == "" }) {
		return ballots, err
	}

	// A position without a ballot is a vote of PAF's only if the position is still there. Example: n3 still replays,
	// and has voted. n2 reads the position, n3 withdraws both attributes, and n2 finds no ballot. The vote would pass
	// for PAF's, which needs no serial and does not say that n3 cannot be promoted.
	again, err := b.CRM.PrivateOfAll(ctx, b.Req.Attribute(attrVote))
	maps.DeleteFunc(positions, func(node, position string) bool {
		return ballots[node] == "" && again[node] != position
	})
	return ballots, err
}

// parseVote combines a node's two attributes. A position without a ballot is a vote of PAF's.
func (b *Box) parseVote(node, position, ballot string) (election.Vote, error) {
	if position == "" {
		return election.Vote{}, errNoVote
	}
	p, err := wal.ParsePosition(position)
	if err != nil {
		name := b.Req.Attribute(attrVote)
		return election.Vote{}, fmt.Errorf("%w: attribute %s of %s: %w", errNoVote, name, node, err)
	}
	if ballot == "" {
		return election.Vote{Node: node, Position: p}, nil
	}
	v, err := election.ParseBallot(node, ballot)
	if err != nil {
		return election.Vote{}, fmt.Errorf("%w: %w", errNoVote, err)
	}

	// The two attributes belong to different votes. As a rule the new position is still being published. But the ballot
	// may also be the older part. Example: n3 votes LSN 100, returns to PAF, and votes LSN 200. PAF writes only the
	// position, so the ballot would understate.
	if v.Position != p {
		return election.Vote{}, errNoVote
	}
	return v, nil
}

// inOrder returns the found votes in the order of nodes.
func inOrder(nodes []string, found map[string]election.Vote) []election.Vote {
	var votes []election.Vote
	for _, node := range nodes {
		if v, ok := found[node]; ok {
			votes = append(votes, v)
		}
	}
	return votes
}

package ballot

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"pgsqlms/internal/agent/action"
	"pgsqlms/internal/agent/parallel"
	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/election"
)

// A standby that is stopped on purpose gives no vote, but its files tell where its WAL ends. What it said at its stop would
// not do: somebody may have started it by hand since, and it has confirmed commits then. So its files are read when the
// primary is gone. Pacemaker runs no action on a stopped instance but a probe. The node that leads an election which waits
// leaves a summons for that node and asks for a probe, which answers.

// summonsStands is how long the answers to a summons count, or three monitors long. An election that still waits then summons again.
const summonsStands = time.Minute

// probeAskedWait is what asking for a probe may take, which is more than a nomination has: if it is broken off, the election
// waits until the summons has ended.
const probeAskedWait = 4 * time.Second

// answerTo stands in an answer between the ballot and the summons.
const answerTo = " summons="

// lsnRequest is what the answers have to name, or empty if this node has summoned nobody since it lost its primary.
func (bl *Box) lsnRequest(self string) string {
	m := bl.state.Get()
	if !system.Within(bl.host, m.Summoned, m.SummonedFor) {
		return ""
	}
	return fmt.Sprintf("%s@%d", self, m.Summoned.UnixMilli())
}

// WithWitnesses is for a nomination that has come to nothing. Answers count for the node that has summoned, and for no other.
func (bl *Box) WithWitnesses(ctx context.Context, v election.Vacancy, n election.Nomination) (election.Nomination, error) {
	me := v.Votes[0]
	awaited := slices.DeleteFunc(slices.Clone(v.Members), func(node string) bool {
		return !slices.ContainsFunc(n.Outcome.Awaits, func(w election.Wait) bool { return slices.Contains(w.Of, node) })
	})
	// Of nodes that hold the same each takes itself for the leader, and a stopped node answers one.
	another := slices.ContainsFunc(v.Votes, func(o election.Vote) bool {
		return o.Node < me.Node && o.Position == me.Position && o.Serial == me.Serial && !o.Replays
	})
	if n.Outcome.Leader != me.Node || another || len(awaited) == 0 {
		return n, nil
	}
	if bl.lsnRequest(me.Node) == "" {
		return n, bl.requestLSNs(ctx, me.Node, awaited)
	}
	witnesses, err := bl.Witnesses(ctx, me.Node, election.NodesOf(v.Votes))
	v.Votes = slices.Concat(v.Votes, witnesses)
	if again := election.Nominate(v); again.Outcome.Leader == me.Node {
		n = again
	}
	return n, err
}

// requestLSNs asks those of the nodes that are stopped on purpose. Nobody is asked as long as a primary may run.
func (bl *Box) requestLSNs(ctx context.Context, self string, nodes []string) error {
	s, err := bl.crm.State(ctx)
	if err != nil || !s.Settled() || len(s.Promoted(bl.req.Instance)) > 0 {
		return err
	}
	away := slices.DeleteFunc(slices.Clone(s.Nodes), func(n crm.Node) bool { return !slices.Contains(nodes, n.Name) || !bl.peers.IsStoppedOnPurpose(s, n) })
	if len(away) == 0 {
		return nil
	}
	// Also after an error the summons stands: the request may have gone out.
	bl.state.Save(func(m *State) { m.Summoned, m.SummonedFor = bl.host.Now(), max(summonsStands, 3*bl.req.Interval) })
	return parallel.Each(away, func(n crm.Node) error {
		bl.log.Infof("PostgreSQL on %s is stopped on purpose: a probe is to tell where its WAL ends", n.Name)
		wait, cancel := context.WithTimeout(context.WithoutCancel(ctx), min(probeAskedWait, time.Until(bl.req.Deadline)/2))
		defer cancel()
		if err := bl.crm.SetPrivate(wait, n.Name, bl.req.Attribute(attrSummons), bl.lsnRequest(self)); err != nil {
			return err
		}
		return bl.crm.Probe(wait, bl.req.Instance, n.Name)
	})
}

// Witnesses are the answers to this node's summons, but for those of nodes that run an instance by now.
func (bl *Box) Witnesses(ctx context.Context, self string, running []string) (votes []election.Vote, err error) {
	summons := bl.lsnRequest(self)
	if summons == "" {
		return nil, nil
	}
	ctx, cancel := context.WithTimeout(ctx, timing.AttrdTimeout)
	defer cancel()
	answers, err := bl.crm.PrivateOfAll(ctx, bl.req.Attribute(attrWitness))
	for node, answer := range answers {
		ballot, to, _ := strings.Cut(answer, answerTo)
		if v, err := election.ParseBallot(node, ballot); err == nil && v.Witness && to == summons && !slices.Contains(running, node) {
			votes = append(votes, v)
		}
	}
	slices.SortFunc(votes, func(x, y election.Vote) int { return strings.Compare(x.Node, y.Node) })
	return votes, err
}

// PublishOfflineLSN is for a probe that has found the instance stopped. Whatever goes wrong, the election goes on waiting.
func (bl *Box) PublishOfflineLSN(ctx context.Context) {
	self := bl.req.Node()
	if bl.records.Stored().Record.Synchronous() {
		bl.records.MarkBroken(ctx)
	}
	if standby, err := bl.db.StandbySignal(); self == "" || err != nil || !standby {
		return
	}
	ctx, cancel := timing.Part(ctx, timing.AnswerShare)
	defer cancel()
	wait, cancelWait := context.WithTimeout(ctx, timing.AttrdTimeout)
	defer cancelWait()
	summons, summoned, err := bl.crm.Private(wait, self, bl.req.Attribute(attrSummons))
	if err != nil || !summoned {
		return
	}
	_ = bl.crm.DeletePrivate(wait, self, bl.req.Attribute(attrSummons)) // else the next probe answers once more
	v, err := bl.offlineVote(ctx, self, summons[:max(0, strings.LastIndexByte(summons, '@'))])
	if err == nil {
		bl.log.Infof("PostgreSQL is stopped, and its files say for the election: WAL up to %s", action.FormatPosition(v.Position))
		bl.state.Save(func(m *State) { m.Testified = true })
		err = bl.crm.SetPrivate(ctx, self, bl.req.Attribute(attrWitness), v.Ballot()+answerTo+summons)
	}
	if err != nil {
		bl.log.Warnf("an election waits for this node, and its files do not tell how much WAL it holds: %v; let Pacemaker start PostgreSQL here", err)
	}
}

// ClearOfflineLSN comes before PostgreSQL runs again: from then on it may confirm more than the answer says.
func (bl *Box) ClearOfflineLSN(ctx context.Context) {
	if !bl.state.Get().Testified {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, timing.AttrdTimeout)
	defer cancel()
	if err := bl.crm.DeletePrivate(ctx, bl.req.Node(), bl.req.Attribute(attrWitness)); err != nil {
		bl.log.Infof("what this node said of its WAL could not be taken back: %v", err)
	}
}

// offlineVote is what the files hold. Those that are being replaced may say less than the node has confirmed.
func (bl *Box) offlineVote(ctx context.Context, self, candidate string) (v election.Vote, err error) {
	record, err := bl.records.Read(ctx)
	if err != nil {
		return v, err
	}
	held, diskErr := bl.db.WALPositionOnDisk(ctx)
	rejoin, rejoinErr := bl.db.UnfinishedRejoin()
	restored, labelErr := bl.db.BackupLabel()
	switch err := errors.Join(diskErr, rejoinErr, labelErr); {
	case err != nil:
		return v, err
	case rejoin != "" || restored:
		return v, errors.New("they are being replaced, or are a backup that has not run yet")
	case !held.Read:
		return v, errors.New("the end of the WAL was not reached in time")
	case record == nil:
		return v, errors.New("the cluster has no record")
	}
	if v, err = bl.voteOf(self, held); err != nil {
		return v, err
	}
	v.Serial, v.Witness = record.Serial, true
	v.Knowledge, err = bl.records.StoreVote(ctx, record, candidate)
	return v, err
}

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
// leaves a request for that node and asks for a probe, which answers.

// lsnRequestValidity is how long the answers to a request count, or three monitors long. An election that still waits then request again.
const lsnRequestValidity = time.Minute

// probeRequestTimeout is what asking for a probe may take, which is more than a nomination has: if it is broken off, the election
// waits until the request has ended.
const probeRequestTimeout = 4 * time.Second

// requestSeparator stands in an answer between the ballot and the request.
const requestSeparator = " summons="

// NominateWithOfflineVotes is for a nomination that has come to nothing. Answers count for the node that has requested, and for no other.
func (b *Box) NominateWithOfflineVotes(ctx context.Context, v election.Vacancy, n election.Nomination) (election.Nomination, error) {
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
	if b.lsnRequest(me.Node) == "" {
		return n, b.requestLSNs(ctx, me.Node, awaited)
	}
	witnesses, err := b.OfflineVotes(ctx, me.Node, election.NodesOf(v.Votes))
	v.Votes = slices.Concat(v.Votes, witnesses)
	if again := election.Nominate(v); again.Outcome.Leader == me.Node {
		n = again
	}
	return n, err
}

// requestLSNs asks those of the nodes that are stopped on purpose. Nobody is asked as long as a primary may run.
func (b *Box) requestLSNs(ctx context.Context, self string, nodes []string) error {
	s, err := b.crm.State(ctx)
	if err != nil || !s.Settled() || len(s.Promoted(b.req.Instance)) > 0 {
		return err
	}
	stopped := slices.DeleteFunc(slices.Clone(s.Nodes), func(n crm.Node) bool { return !slices.Contains(nodes, n.Name) || !b.peers.IsStoppedOnPurpose(s, n) })
	if len(stopped) == 0 {
		return nil
	}
	// Also after an error the request stands: the request may have gone out.
	b.state.Save(func(m *State) {
		m.LSNRequestedAt, m.LSNRequestValidFor = b.host.Now(), max(lsnRequestValidity, 3*b.req.Interval)
	})
	return parallel.Each(stopped, func(n crm.Node) error {
		b.log.Infof("PostgreSQL on %s is stopped on purpose: a probe is to tell where its WAL ends", n.Name)
		wait, cancel := context.WithTimeout(context.WithoutCancel(ctx), min(probeRequestTimeout, time.Until(b.req.Deadline)/2))
		defer cancel()
		if err := b.crm.SetPrivate(wait, n.Name, b.req.Attribute(attrLSNRequest), b.lsnRequest(self)); err != nil {
			return err
		}
		return b.crm.Probe(wait, b.req.Instance, n.Name)
	})
}

// lsnRequest is what the answers have to name, or empty if this node has requested nobody since it lost its primary.
func (b *Box) lsnRequest(self string) string {
	m := b.state.Get()
	if !system.Within(b.host, m.LSNRequestedAt, m.LSNRequestValidFor) {
		return ""
	}
	return fmt.Sprintf("%s@%d", self, m.LSNRequestedAt.UnixMilli())
}

// OfflineVotes are the answers to this node's request, but for those of nodes that run an instance by now.
func (b *Box) OfflineVotes(ctx context.Context, self string, running []string) (votes []election.Vote, err error) {
	request := b.lsnRequest(self)
	if request == "" {
		return nil, nil
	}
	ctx, cancel := context.WithTimeout(ctx, timing.AttrdTimeout)
	defer cancel()
	answers, err := b.crm.PrivateOfAll(ctx, b.req.Attribute(attrOfflineLSN))
	for node, answer := range answers {
		ballot, to, _ := strings.Cut(answer, requestSeparator)
		if v, err := election.ParseBallot(node, ballot); err == nil && v.Witness && to == request && !slices.Contains(running, node) {
			votes = append(votes, v)
		}
	}
	slices.SortFunc(votes, func(x, y election.Vote) int { return strings.Compare(x.Node, y.Node) })
	return votes, err
}

// PublishOfflineLSN is for a probe that has found the instance stopped. Whatever goes wrong, the election goes on waiting.
func (b *Box) PublishOfflineLSN(ctx context.Context) {
	self := b.req.Node()
	if b.records.Stored().Record.Synchronous() {
		b.records.MarkBroken(ctx)
	}
	if standby, err := b.db.StandbySignal(); self == "" || err != nil || !standby {
		return
	}
	ctx, cancel := timing.Part(ctx, timing.AnswerShare)
	defer cancel()
	wait, cancelWait := context.WithTimeout(ctx, timing.AttrdTimeout)
	defer cancelWait()
	request, requested, err := b.crm.Private(wait, self, b.req.Attribute(attrLSNRequest))
	if err != nil || !requested {
		return
	}
	_ = b.crm.DeletePrivate(wait, self, b.req.Attribute(attrLSNRequest)) // else the next probe answers once more
	v, err := b.offlineVote(ctx, self, request[:max(0, strings.LastIndexByte(request, '@'))])
	if err == nil {
		b.log.Infof("PostgreSQL is stopped, and its files say for the election: WAL up to %s", action.FormatPosition(v.Position))
		b.state.Save(func(m *State) { m.OfflineLSNPublished = true })
		err = b.crm.SetPrivate(ctx, self, b.req.Attribute(attrOfflineLSN), v.Ballot()+requestSeparator+request)
	}
	if err != nil {
		b.log.Warnf("an election waits for this node, and its files do not tell how much WAL it holds: %v; let Pacemaker start PostgreSQL here", err)
	}
}

// offlineVote is what the files hold. Those that are being replaced may say less than the node has confirmed.
func (b *Box) offlineVote(ctx context.Context, self, candidate string) (v election.Vote, err error) {
	record, err := b.records.Read(ctx)
	if err != nil {
		return v, err
	}
	held, diskErr := b.db.WALPositionOnDisk(ctx)
	rejoin, rejoinErr := b.db.UnfinishedRejoin()
	restored, labelErr := b.db.BackupLabel()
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
	if v, err = b.voteOf(self, held); err != nil {
		return v, err
	}
	v.Serial, v.Witness = record.Serial, true
	v.Knowledge, err = b.records.StoreVote(ctx, record, candidate)
	return v, err
}

// ClearOfflineLSN comes before PostgreSQL runs again: from then on it may confirm more than the answer says.
func (b *Box) ClearOfflineLSN(ctx context.Context) {
	if !b.state.Get().OfflineLSNPublished {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, timing.AttrdTimeout)
	defer cancel()
	if err := b.crm.DeletePrivate(ctx, b.req.Node(), b.req.Attribute(attrOfflineLSN)); err != nil {
		b.log.Infof("what this node said of its WAL could not be taken back: %v", err)
	}
}

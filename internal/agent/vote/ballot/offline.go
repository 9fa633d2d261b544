package ballot

import (
	"cmp"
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
	"pgsqlms/internal/election"
	"pgsqlms/internal/pg/datadir"
)

// A standby that is stopped on purpose does not vote, but its files show where its WAL ends. A value from the time of its stop
// would not do: somebody may have started it by hand since, and it may have acknowledged commits. So its files are read after
// the primary is gone. Pacemaker runs no action on a stopped instance except a probe. The node that leads a waiting election
// therefore sets an LSN request on that node and asks for a probe, which answers with an offline vote.

// lsnRequestValidity is how long the answers to a request count, or three monitor intervals if that is longer. An election
// that still waits then asks again.
const lsnRequestValidity = time.Minute

// probeRequestTimeout is the time for setting the LSN request, and again for asking for the probe, if the nomination has less
// left. If either is cancelled, the election waits until the LSN request has expired.
const probeRequestTimeout = 4 * time.Second

// requestSeparator separates the ballot from the request in an answer.
const requestSeparator = " summons="

// NominateWithOfflineVotes continues a nomination that has no winner: it requests the LSNs of stopped standbys, or counts
// their answers. An answer counts only for the node that has requested it.
func (b *Box) NominateWithOfflineVotes(
	ctx context.Context, v election.Vacancy, n election.Nomination,
) (election.Nomination, error) {
	me := v.Votes[0]
	awaited := slices.DeleteFunc(slices.Clone(v.Members), func(node string) bool { return !n.Outcome.CouldUseVoteOf(node) })
	if !mayRequestLSNs(v, n) || len(awaited) == 0 {
		return n, nil
	}
	if b.lsnRequest(me.Node) == "" {
		return n, b.requestLSNs(ctx, v, awaited)
	}
	answers, displaced, err := b.readAnswers(ctx, me.Node, election.NodesOf(v.Votes))
	v.Votes, v.Setup.Priority = slices.Concat(v.Votes, answers), nil // no other node could win by these answers
	if again := election.Nominate(v); again.Outcome.Leader == me.Node {
		n = again
	}
	if n.Node == "" && len(displaced) > 0 {
		return n, b.repeatRequest(ctx, me.Node, displaced)
	}
	return n, err
}

// mayRequestLSNs reports whether this node is the one that asks, because a stopped node answers only one request. That is the leader.
// The record's node wins a tie. Other nodes with equal WAL each take themselves for the leader, and the first by priority and name asks.
func mayRequestLSNs(v election.Vacancy, n election.Nomination) bool {
	me := v.Votes[0]
	if n.Outcome.Leader != me.Node {
		return false
	}
	return v.Record != nil && v.Record.Node == me.Node || !slices.ContainsFunc(v.Votes, func(o election.Vote) bool {
		first := cmp.Or(cmp.Compare(v.Setup.Priority[me.Node], v.Setup.Priority[o.Node]), cmp.Compare(o.Node, me.Node)) < 0
		return first && o.Position == me.Position && o.Serial == me.Serial && !o.Replays && !slices.Contains(v.Setup.NeverPrimary, o.Node)
	})
}

// requestLSNs sends a request to all members that are stopped on purpose, if one of them is awaited: the election may turn out to
// need the others only when it has counted that one's answer.
func (b *Box) requestLSNs(ctx context.Context, v election.Vacancy, awaited []string) error {
	stopped, err := b.stoppedOnPurpose(ctx, v.Members)
	if !slices.ContainsFunc(stopped, func(node string) bool { return slices.Contains(awaited, node) }) {
		return err
	}
	// The request is remembered even after an error, since it may have gone out.
	b.State.Save(func(m *State) {
		m.LSNRequestedAt, m.LSNRequestValidFor = b.Host.Now(), max(lsnRequestValidity, 3*b.Req.Interval)
	})
	return parallel.Each(stopped, func(node string) error { return b.sendRequest(ctx, v.Votes[0].Node, node) })
}

// repeatRequest sends the current request again to nodes that have answered another one since. It deletes those answers first, so
// that a node which cannot answer is not probed in every monitor.
func (b *Box) repeatRequest(ctx context.Context, self string, displaced []string) error {
	stopped, err := b.stoppedOnPurpose(ctx, displaced)
	return errors.Join(err, parallel.Each(stopped, func(node string) error {
		if err := b.CRM.DeletePrivate(ctx, node, b.Req.Attribute(attrOfflineLSN)); err != nil {
			return err
		}
		return b.sendRequest(ctx, self, node)
	}))
}

// stoppedOnPurpose returns those of the nodes that may be asked for their LSN: none, as long as a primary may run.
func (b *Box) stoppedOnPurpose(ctx context.Context, nodes []string) (stopped []string, err error) {
	s, err := b.CRM.State(ctx)
	if err != nil || !s.Settled() || len(s.Promoted(b.Req.Instance)) > 0 {
		return nil, err
	}
	for _, n := range s.Nodes {
		if slices.Contains(nodes, n.Name) && b.Peers.IsStoppedOnPurpose(s, n) {
			stopped = append(stopped, n.Name)
		}
	}
	return stopped, nil
}

// sendRequest sets the current request on a node, and asks for a probe there.
func (b *Box) sendRequest(ctx context.Context, self, node string) error {
	b.Log.Infof("PostgreSQL on %s is stopped on purpose: a probe is to tell where its WAL ends", node)
	name, request := b.Req.Attribute(attrLSNRequest), b.lsnRequest(self)
	setting, cancel := b.forRequest(ctx)
	defer cancel()
	if err := b.CRM.SetPrivate(setting, node, name, request); err != nil {
		return err
	}
	// A probe that overtakes the request answers nothing, and the election then waits until the request has expired. If the
	// request does not read back in time, the probe is tried all the same.
	_ = b.Peers.AwaitAttribute(setting, node, name, request)
	probing, cancel := b.forRequest(ctx)
	defer cancel()
	return b.CRM.Probe(probing, b.Req.Instance, node)
}

// forRequest returns the context for one of the two steps of sendRequest.
func (b *Box) forRequest(ctx context.Context) (context.Context, context.CancelFunc) {
	timeout := min(probeRequestTimeout, time.Until(b.Req.Deadline)/2)
	if deadline, ok := ctx.Deadline(); ok {
		timeout = max(timeout, time.Until(deadline))
	}
	return context.WithTimeout(context.WithoutCancel(ctx), timeout)
}

// lsnRequest returns this node's current request, which answers must quote. It is empty if there is none.
func (b *Box) lsnRequest(self string) string {
	m := b.State.Get()
	if !system.Within(b.Host, m.LSNRequestedAt, m.LSNRequestValidFor) {
		return ""
	}
	return fmt.Sprintf("%s@%d", self, m.LSNRequestedAt.UnixMilli())
}

// OfflineVotes returns the answers to this node's request, except those of nodes that run an instance by now.
func (b *Box) OfflineVotes(ctx context.Context, self string, running []string) ([]election.Vote, error) {
	votes, _, err := b.readAnswers(ctx, self, running)
	return votes, err
}

// readAnswers is OfflineVotes. displaced are the stopped nodes that have answered another running node instead, which asked while
// it could not see this node's vote.
func (b *Box) readAnswers(ctx context.Context, self string, running []string) (votes []election.Vote, displaced []string, err error) {
	request := b.lsnRequest(self)
	if request == "" {
		return nil, nil, nil
	}
	ctx, cancel := timing.ForQuery(ctx) // if attrd hangs, the candidate needs time to ban its own promotion
	defer cancel()
	answers, err := b.CRM.PrivateOfAll(ctx, b.Req.Attribute(attrOfflineLSN))
	for node, answer := range answers {
		ballot, to, _ := strings.Cut(answer, requestSeparator)
		v, err := election.ParseBallot(node, ballot)
		switch {
		case err != nil || !v.Offline || slices.Contains(running, node):
		case to == request:
			votes = append(votes, v)
		case requester(to) != self && slices.Contains(running, requester(to)):
			displaced = append(displaced, node)
		}
	}
	slices.SortFunc(votes, func(x, y election.Vote) int { return strings.Compare(x.Node, y.Node) })
	return votes, displaced, err
}

// requester returns the node that has made a request.
func requester(request string) string { return request[:max(0, strings.LastIndexByte(request, '@'))] }

// PublishOfflineLSN answers an LSN request in a probe that has found the instance stopped. After any failure the election goes
// on waiting.
func (b *Box) PublishOfflineLSN(ctx context.Context) {
	self := b.Req.Node()
	b.Records.FollowWhileStopped(ctx)
	ctx, cancel := timing.Part(ctx, timing.AnswerShare)
	defer cancel()
	if standby, err := b.DB.StandbySignal(); self == "" || err != nil || !standby && !b.isFormerPrimary(ctx) {
		return
	}
	wait, cancelWait := timing.ForQuery(ctx)
	defer cancelWait()
	request, requested, err := b.CRM.Private(wait, self, b.Req.Attribute(attrLSNRequest))
	if err != nil || !requested {
		return
	}
	_ = b.CRM.DeletePrivate(wait, self, b.Req.Attribute(attrLSNRequest)) // else the next probe answers once more
	v, err := b.offlineVote(ctx, self, requester(request))
	if err == nil {
		b.Log.Infof("PostgreSQL is stopped, and its files say for the election: WAL up to %s", action.FormatPosition(v.Position))
		b.State.Save(func(m *State) { m.OfflineLSNPublished = true })
		err = b.CRM.SetPrivate(ctx, self, b.Req.Attribute(attrOfflineLSN), v.Ballot()+requestSeparator+request)
	}
	if err != nil {
		b.Log.Warnf("an election waits for this node, and its files do not tell how much WAL it holds: %v; "+
			"let Pacemaker start PostgreSQL here", err)
	}
}

// isFormerPrimary reports whether the data are those of a primary of this cluster that was shut down cleanly. After a handover
// it stays without standby.signal until its next start. Only a synchronous record makes an election ask for it.
func (b *Box) isFormerPrimary(ctx context.Context) bool {
	stored := b.Records.Stored()
	if !stored.Record.Synchronous() {
		return false
	}
	control, err := b.DB.Control(ctx)
	return err == nil && control.State == datadir.StateShutDown && control.SystemIdentifier == stored.System
}

// offlineVote returns the vote by the instance's files. It refuses files that are being replaced, which may show less WAL than
// the node has acknowledged.
func (b *Box) offlineVote(ctx context.Context, self, candidate string) (v election.Vote, err error) {
	ctx, cancel := timing.ForSlowStep(ctx, timing.AnswerShare) // a delayed standby may have much WAL to read
	defer cancel()
	record, err := b.Records.Reconcile(ctx)
	if err != nil {
		return v, err
	}
	control, controlErr := b.DB.Control(ctx)
	held, diskErr := b.DB.WALPositionOnDisk(ctx)
	if !held.Read && control.BackupStart != 0 { // it is not consistent yet, and its WAL may end before the minimum recovery point
		held.End, held.Read = b.Server.Replay.ExactEnd(ctx, control)
	}
	rejoin, rejoinErr := b.DB.UnfinishedRejoin()
	restored, labelErr := b.DB.BackupLabel()
	switch err := errors.Join(controlErr, diskErr, rejoinErr, labelErr); {
	case err != nil:
		return v, err
	case rejoin != "" || restored:
		return v, errors.New("they are being replaced, or are a backup that has not run yet")
	case !held.Read:
		return v, errors.New("the end of the WAL was not reached in time, or PostgreSQL is newer than this agent knows")
	case record == nil:
		return v, errors.New("the cluster has no record")
	}
	if v, err = b.voteOf(self, held); err != nil {
		return v, err
	}
	b.Records.CheckData(ctx, control)
	v.Offline = true
	stored, err := b.Records.StoreVote(ctx, record, candidate)
	v.StoredSummary = stored.StoredSummary
	return v.Under(record, b.Records.FlushedLSN(), b.Conf.SyncGuard), err
}

// ClearOfflineLSN deletes the answer. It must precede a start, after which the instance may acknowledge more than the answer
// says.
func (b *Box) ClearOfflineLSN(ctx context.Context) {
	if !b.State.Get().OfflineLSNPublished {
		return
	}
	ctx, cancel := timing.ForQuery(ctx)
	defer cancel()
	if err := b.CRM.DeletePrivate(ctx, b.Req.Node(), b.Req.Attribute(attrOfflineLSN)); err != nil {
		b.Log.Infof("what this node said of its WAL could not be taken back: %v", err)
	}
}

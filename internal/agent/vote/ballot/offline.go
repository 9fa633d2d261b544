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

// A standby that is stopped on purpose does not vote, but its files show where its WAL ends. Example: n3 is in standby
// mode, and n1 is lost. The vote of n2 alone proves nothing, so n2 would wait until somebody starts n3.
//
// The files are read after the primary is gone, because a value from the time of the stop may understate. Example: n3
// is stopped at LSN 100. Somebody starts it by hand in maintenance mode, where no agent runs, and it confirms a commit
// at LSN 200. By the old value, n2 would win with LSN 150.
//
// Pacemaker runs no action on a stopped instance except a probe. So the leader of a waiting election sets an LSN
// request on the stopped node and asks for a probe, which answers with an offline vote.

// lsnRequestValidity is how long the answers to a request count, or three monitor intervals if that is longer. An
// election that still waits then asks again.
const lsnRequestValidity = time.Minute

// lsnRequestRepeat is how often a request is sent again to an awaited node that has not answered. Each time costs a
// probe.
const lsnRequestRepeat = 20 * time.Second

// probeRequestTimeout is the time for setting the LSN request, and again for asking for the probe, if the nomination
// has less left. If either step is cancelled, the election waits until the LSN request is repeated.
const probeRequestTimeout = 4 * time.Second

// requestSeparator separates the ballot from the request in an answer.
const requestSeparator = " summons="

// NominateWithOfflineVotes continues a nomination that has no winner: it requests the LSNs of stopped standbys, or
// counts their answers. An answer counts only for the node that has requested it.
func (b *Box) NominateWithOfflineVotes(
	ctx context.Context, vacancy election.Vacancy, nomination election.Nomination,
) (election.Nomination, error) {
	me := vacancy.Votes[0]
	awaited := awaitedMembers(vacancy, nomination)
	if !mayRequestLSNs(vacancy, nomination) || len(awaited) == 0 {
		return nomination, nil
	}
	if b.lsnRequest(me.Node) == "" {
		return nomination, b.requestLSNs(ctx, vacancy, awaited)
	}
	answers, displaced, err := b.readAnswers(ctx, me.Node, election.NodesOf(vacancy.Votes))

	// No other node can win by these answers, so the priorities must not give a tie to another node.
	vacancy.Votes, vacancy.Setup.Priority = slices.Concat(vacancy.Votes, answers), nil
	if again := election.Nominate(vacancy); again.Outcome.Leader == me.Node {
		nomination = again
	}

	// A stopped node has room for one answer only. Example: n2 and n4 both ask n3, before either sees the other's vote.
	// The answer to n4 comes last. n2 turns out to be the leader, and asks again at once.
	if nomination.Node == "" && len(displaced) > 0 {
		return nomination, b.repeatRequest(ctx, me.Node, displaced)
	}

	// The request or the answer may be lost. Example: attrd restarts on n3 just when n2 asks, so the probe finds no
	// request. Clients would wait until the request has expired.
	silent := action.Without(awaitedMembers(vacancy, nomination), election.NodesOf(vacancy.Votes)...)
	isUnanswered := err == nil && nomination.Node == "" && len(silent) > 0
	if isUnanswered && b.State.Due(b.Host, lsnRequestRepeat, func(m *State) *time.Time { return &m.LSNRequestSentAt }) {
		stopped, err := b.stoppedOnPurpose(ctx, silent)
		return nomination, errors.Join(err, b.sendRequests(ctx, me.Node, stopped))
	}
	return nomination, err
}

// awaitedMembers returns the members whose vote could end the wait.
func awaitedMembers(v election.Vacancy, n election.Nomination) []string {
	return slices.DeleteFunc(slices.Clone(v.Members), func(node string) bool { return !n.Outcome.CouldUseVoteOf(node) })
}

// mayRequestLSNs reports whether this node is to ask the stopped nodes. Only one node should ask, because each answer
// replaces the previous answer. That node is the leader.
func mayRequestLSNs(v election.Vacancy, n election.Nomination) bool {
	me := v.Votes[0]
	if n.Outcome.Leader != me.Node {
		return false
	}

	// The record's node wins a tie, whatever its name. Example: the record names n2, and n1 has the same WAL. n1 takes
	// n2 for the leader. If n2 left the request to n1, no node would ask.
	if v.Record != nil && v.Record.Node == me.Node {
		return true
	}

	// Other nodes with the same WAL each take themselves for the leader, so the first by priority and name asks.
	// Otherwise n2 and n3 would displace each other's answers from a stopped n4.
	priority := v.Setup.Priority
	return !slices.ContainsFunc(v.Votes, func(other election.Vote) bool {
		byPriority := cmp.Compare(priority[me.Node], priority[other.Node])
		comesFirst := cmp.Or(byPriority, cmp.Compare(other.Node, me.Node)) < 0
		hasSameWAL := other.Position == me.Position && other.Serial == me.Serial
		promotable := !other.Replays && !slices.Contains(v.Setup.NeverPrimary, other.Node)
		return comesFirst && hasSameWAL && promotable
	})
}

// requestLSNs sends a request to all members that are stopped on purpose, if one of them is awaited.
func (b *Box) requestLSNs(ctx context.Context, vacancy election.Vacancy, awaited []string) error {
	// The nodes that are not awaited yet are asked, too. Example: n3 and n4 are in standby mode, n1 is lost, and n2
	// waits for n3. The answer of n3 leaves a doubt that only n4 can settle. n4 would not be asked until the request is
	// repeated.
	stopped, err := b.stoppedOnPurpose(ctx, vacancy.Members)
	if !slices.ContainsFunc(stopped, func(node string) bool { return slices.Contains(awaited, node) }) {
		return err
	}
	// The request is remembered even after an error, since it may have gone out.
	b.State.Save(func(m *State) {
		m.LSNRequestedAt, m.LSNRequestValidFor = b.Host.Now(), max(lsnRequestValidity, 3*b.Req.Interval)
		m.LSNRequestSentAt = m.LSNRequestedAt
	})
	return b.sendRequests(ctx, vacancy.Votes[0].Node, stopped)
}

func (b *Box) sendRequests(ctx context.Context, self string, stopped []string) error {
	return parallel.Each(stopped, func(node string) error { return b.sendRequest(ctx, self, node) })
}

// repeatRequest sends the current request again to nodes that have answered another node's request since. It deletes
// their answers first, so that a node which cannot answer is not probed in every monitor.
func (b *Box) repeatRequest(ctx context.Context, self string, displaced []string) error {
	stopped, err := b.stoppedOnPurpose(ctx, displaced)
	return errors.Join(err, parallel.Each(stopped, func(node string) error {
		if err := b.CRM.DeletePrivate(ctx, node, b.Req.Attribute(attrOfflineLSN)); err != nil {
			return err
		}
		return b.sendRequest(ctx, self, node)
	}))
}

// stoppedOnPurpose returns the nodes, among the given nodes, that may be asked for their LSN.
func (b *Box) stoppedOnPurpose(ctx context.Context, nodes []string) (stopped []string, err error) {
	cluster, err := b.CRM.State(ctx)

	// No node is asked as long as a primary may run. Example: n1 is cut off, and not fenced yet. n3 answers LSN 100, is
	// started by hand, and confirms a commit at LSN 200 to n1. Its answer would still count.
	if err != nil || !cluster.Settled() || len(cluster.Promoted(b.Req.Instance)) > 0 {
		return nil, err
	}
	for _, n := range cluster.Nodes {
		if slices.Contains(nodes, n.Name) && b.Peers.IsStoppedOnPurpose(cluster, n) {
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

	// The probe must not overtake the request. Example: n2 sets the request, and attrd is slow to pass it on. The probe
	// on n3 finds no request, and answers nothing. n2 would wait until it repeats the request.
	//
	// If the request does not read back in time, the probe is tried all the same.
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

// OfflineVotes returns the answers to this node's request, except the answers of nodes that run an instance by now.
func (b *Box) OfflineVotes(ctx context.Context, self string, running []string) ([]election.Vote, error) {
	votes, _, err := b.readAnswers(ctx, self, running)
	return votes, err
}

// readAnswers is OfflineVotes. displaced are the stopped nodes that have answered another running node instead, which
// asked while it could not see this node's vote.
func (b *Box) readAnswers(
	ctx context.Context, self string, running []string,
) (votes []election.Vote, displaced []string, err error) {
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
			// A running instance may have confirmed more than its files showed. It has to vote itself.
		case to == request:
			// Only an answer to the current request was certainly read after the primary was gone. Example: n3
			// answered LSN 100 to an earlier request. Since then it was started by hand, and has confirmed LSN 200.
			// By the earlier answer, n2 would win with LSN 150.
			votes = append(votes, v)
		case requester(to) != self && slices.Contains(running, requester(to)):
			// The request is repeated only against a node whose vote this node sees. Any other requester may not see
			// this node's vote either, and the two nodes would displace each other's answers again and again.
			displaced = append(displaced, node)
		}
	}
	slices.SortFunc(votes, func(x, y election.Vote) int { return strings.Compare(x.Node, y.Node) })
	return votes, displaced, err
}

// requester returns the node that has made a request.
func requester(request string) string { return request[:max(0, strings.LastIndexByte(request, '@'))] }

// PublishOfflineLSN answers an LSN request with an offline vote, in a probe that has found the instance stopped. After
// any failure the election continues to wait. Even without a request, the node first stores the CIB's record if the
// primary waits for that.
func (b *Box) PublishOfflineLSN(ctx context.Context) {
	self := b.Req.Node()
	b.Records.FollowWhileStopped(ctx)
	ctx, cancel := timing.Part(ctx, timing.AnswerShare)
	defer cancel()
	standby, err := b.DB.StandbySignal()
	if self == "" || err != nil {
		return
	}
	if mayAnswer := standby || b.isFormerPrimary(ctx); !mayAnswer {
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
		b.Log.Infof("PostgreSQL is stopped, and its files say for the election: WAL up to %s",
			action.FormatPosition(v.Position))

		// The state file is saved first. If the probe were killed after publishing and before saving, the next start
		// would not delete the answer.
		b.State.Save(func(m *State) { m.OfflineLSNPublished = true })
		err = b.CRM.SetPrivate(ctx, self, b.Req.Attribute(attrOfflineLSN), v.Ballot()+requestSeparator+request)
	}
	if err != nil {
		b.Log.Warnf("an election waits for this node, and its files do not tell how much WAL it holds: %v; "+
			"let Pacemaker start PostgreSQL here", err)
	}
}

// isFormerPrimary reports whether the data directory belongs to a primary of this cluster that was shut down cleanly.
// After a handover it stays without standby.signal until its next start.
//
// Example: n1 goes into standby mode, and n3 is lost. The election of n2 waits for n1 or n3. If only standbys answered,
// n2 would wait until somebody starts n1.
func (b *Box) isFormerPrimary(ctx context.Context) bool {
	stored := b.Records.Stored()

	// Only a synchronous record makes an election ask for the old primary's LSN.
	if !stored.Record.Synchronous() {
		return false
	}
	control, err := b.DB.Control(ctx)

	// A crashed primary does not answer, nor does the empty instance of a new initdb, which is shut down cleanly, too.
	return err == nil && control.State == datadir.StateShutDown && control.SystemIdentifier == stored.System
}

// offlineVote returns the vote by the instance's files.
func (b *Box) offlineVote(ctx context.Context, self, candidate string) (vote election.Vote, err error) {
	ctx, cancel := timing.ForSlowStep(ctx, timing.AnswerShare) // a delayed standby may have much WAL to read
	defer cancel()
	record, err := b.Records.Reconcile(ctx)
	if err != nil {
		return vote, err
	}
	control, controlErr := b.DB.Control(ctx)
	onDisk, diskErr := b.DB.WALPositionOnDisk(ctx)

	// A copy that is not consistent yet may never have had the WAL up to its minimum recovery point, and has confirmed
	// only the WAL that it has. Example: n3 is rewound, and stopped before it is consistent. Then n1 is lost. If n3
	// gave no answer, n2 would wait for it. Any other WAL that ends so early is damaged, and gives no answer.
	if !onDisk.Read && control.BackupStart != 0 {
		onDisk.End, onDisk.Read = b.Server.Replay.ExactEnd(ctx, control)
	}
	rejoin, rejoinErr := b.DB.UnfinishedRejoin()
	restored, labelErr := b.DB.BackupLabel()
	switch err := errors.Join(controlErr, diskErr, rejoinErr, labelErr); {
	case err != nil:
		return vote, err
	case rejoin != "" || restored:
		// Files that are being replaced may show less WAL than the node has confirmed. Example: n3 confirms LSN 200, is
		// stopped, and is restored from a backup that ends at LSN 100. If n3 answered, only CheckData below would keep
		// n2 from winning with LSN 150.
		return vote, errors.New("they are being replaced, or are a backup that has not run yet")
	case !onDisk.Read:
		return vote, errors.New("the end of the WAL was not reached in time, " +
			"a segment is only in pg_wal/RECOVERYXLOG until PostgreSQL is started, " +
			"or PostgreSQL is newer than this agent knows")
	case record == nil:
		return vote, errors.New("the cluster has no record")
	}
	if vote, err = b.voteOf(self, onDisk); err != nil {
		return vote, err
	}

	// As before a start, check whether the data was replaced. If it was, Under takes the serial from the vote.
	b.Records.CheckData(ctx, control)
	vote.Offline = true
	stored, err := b.Records.StoreVote(ctx, record, candidate)
	vote.StoredSummary = stored.StoredSummary
	return vote.Under(record, b.Records.FlushedLSN(), b.Conf.SyncGuard), err
}

// ClearOfflineLSN deletes the offline vote. It must precede a start, after which the instance may confirm more than the
// offline vote says. Example: n3 answers LSN 100, is started, and confirms LSN 200. If n3 were stopped again while the
// request is still valid, the answer would count, and understate.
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

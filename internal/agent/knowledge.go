package agent

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/election"
	"pgsqlms/internal/pg"
	"pgsqlms/internal/wal"
)

// With synchronous replication each node tells the others what it has stored: election.Knowledge, in a private attribute. That
// a node is unbroken stands there and nowhere else, so it ends with the node's membership, and the primary sees what the node
// will say in its vote.

// writtenBy stands in the attribute before the version of the agent. An older one that takes its place does not keep it up.
const writtenBy = " agent="

// cibChanged says whether Pacemaker has saved the CIB since it was last asked. It is a hint that costs no program.
func (a *agent) cibChanged() (changed bool) {
	if saved, err := a.host.CIBSaved(); err == nil {
		a.remember(func(m *memory) { changed, m.CIBWritten = !m.CIBWritten.Equal(saved), saved })
	}
	return changed
}

// published is what the nodes tell.
func (a *agent) published(ctx context.Context) (map[string]election.Knowledge, error) {
	known, _, err := a.publishedOrReplaced(ctx)
	return known, err
}

// publishedOrReplaced also names the nodes on which another agent has taken the place of the one that told.
func (a *agent) publishedOrReplaced(ctx context.Context) (known map[string]election.Knowledge, replaced []string, err error) {
	ctx, cancel := context.WithTimeout(ctx, attributeWait)
	defer cancel()
	var texts, versions map[string]string
	var unasked error
	err = sideBySide(
		func() { versions, unasked = a.crm.PrivateOfAll(ctx, crm.VersionAttribute(a.req.Instance)) },
		func() (err error) { texts, err = a.crm.PrivateOfAll(ctx, a.attribute(attrStored)); return err })
	known = map[string]election.Knowledge{}
	for node, text := range texts {
		if k, valid := knowledgeIn(text, versions[node]); valid {
			known[node] = k
		} else if _, wellFormed := knowledgeIn(text, ""); wellFormed {
			replaced = append(replaced, node)
		}
	}
	return known, replaced, errors.Join(err, unasked)
}

// ownKnowledge is what this node tells, if anything.
func (a *agent) ownKnowledge(ctx context.Context) (election.Knowledge, error) {
	text, _, err := a.crm.Private(ctx, a.req.Node(), a.attribute(attrStored))
	k, _ := knowledgeIn(text, a.program)
	return k, err
}

// knowledgeIn reads the attribute of a node whose agent has this version, if that is known.
func knowledgeIn(text, version string) (k election.Knowledge, valid bool) {
	text, writer, _ := strings.Cut(text, writtenBy)
	if version != "" && version != writer {
		return k, false
	}
	k, err := election.ParseKnowledge(text)
	return k, err == nil
}

func (a *agent) knowledgeText(k election.Knowledge) string { return k.String() + writtenBy + a.program }

func (a *agent) publish(ctx context.Context, k election.Knowledge) error {
	a.remember(func(m *memory) { m.Told = "" })
	return a.crm.SetPrivate(ctx, a.req.Node(), a.attribute(attrStored), a.knowledgeText(k))
}

// publishAndWait returns when the other nodes can have it: what they are asked next, they have answered since.
func (a *agent) publishAndWait(ctx context.Context, k election.Knowledge) error {
	if err := a.publish(ctx, k); err != nil {
		return err
	}
	return a.awaitAttribute(ctx, a.req.Node(), a.attribute(attrStored), a.knowledgeText(k))
}

// storeVote stores that this node lets the candidates be promoted, and tells the others. Without candidates it stores the record
// only. The result is for the ballot.
func (a *agent) storeVote(ctx context.Context, record *election.Record, candidates ...string) (*election.Knowledge, error) {
	if !record.Synchronous() || a.req.Node() == "" {
		if k := a.stored().Knowledge(false); record != nil && k.FollowsOutside {
			return &k, nil
		}
		return nil, nil
	}
	known, err := a.published(ctx)
	s, unstored := a.storeOrWarn(ctx, func(s election.Stored) election.Stored { return s.Seeing(*record).Voting(known, candidates...) })
	if unstored != nil {
		return nil, unstored
	}
	told := known[a.req.Node()]
	k := s.Knowledge(told.Unbroken)
	if err == nil && k.String() != told.String() {
		ctx, cancel := context.WithTimeout(ctx, attributeWait)
		defer cancel()
		err = a.publish(ctx, k)
	}
	if err != nil { // the vote does not claim to be unbroken then, or tells the same by itself
		a.log.Infof("the other nodes are not told what this one has stored: %v", err)
	}
	return &k, nil
}

// consentToMove stores the vote that a switchover or a handover does not ask for. A primary that is stopped next votes by where
// its WAL ends, for whichever of the other nodes Pacemaker chooses in the end.
func (a *agent) consentToMove(ctx context.Context) error {
	t, self := a.transition(), a.req.Node()
	var candidates []string
	switch {
	case t.Kind == election.Switchover && t.Candidate != "":
		candidates = []string{t.Candidate}
	case t.Kind == election.Handover && t.OldPrimary == self:
		candidates = t.Voters
	}
	s := a.stored()
	if len(s.Voting(nil, candidates...).VotedFor) == len(s.VotedFor) || !s.Record.Synchronous() {
		return nil
	}
	record, err := a.recordSoon(ctx)
	if err == nil {
		_, err = a.storeVote(ctx, record, candidates...)
	}
	return err
}

// markBroken is for an instance that is down: the primary may go on without its confirmation from now on.
func (a *agent) markBroken(ctx context.Context) {
	if a.req.Node() == "" {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, withdrawWait)
	defer cancel()
	k, err := a.ownKnowledge(ctx)
	if k.Unbroken {
		k.Unbroken = false
		err = a.publish(ctx, k)
	}
	if err != nil {
		a.log.Infof("the primary may wait for this stopped standby before it changes its list: %v", err)
	}
}

// vouch is for the primary, when the record is up to date: it tells which one that is.
func (a *agent) vouch(ctx context.Context, record election.Record) error {
	if !record.Synchronous() {
		return nil
	}
	s, err := a.storeOrWarn(ctx, election.Stored.Confirmed)
	k, m := s.Knowledge(true), a.remembered()
	k.Version = record.Version()
	if err != nil || m.Told == a.knowledgeText(k) && system.Within(a.host, m.ToldAt, verifyEvery) {
		return err
	}
	if err := a.publishAndWait(ctx, k); err != nil {
		return err
	}
	a.remember(func(m *memory) { m.Told, m.ToldAt = a.knowledgeText(k), a.host.Now() })
	return nil
}

// followRecord is for a standby's monitor. It stores the record when that may have changed, and has the primary vouch for it.
func (a *agent) followRecord(ctx context.Context, status pg.Status) {
	if !a.req.Recurring() {
		return
	}
	_, halted := a.promised()
	streams, changed := status.Streams() && !halted, a.cibChanged() || status.Streams() && a.lastSeen().Recorded.IsZero()
	if !changed && (!streams || a.isInformed(status.Receiver.Timeline)) {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, watchWait)
	defer cancel()
	record, err := a.record(ctx)
	switch {
	case err != nil:
	case !streams: // the primary waits for its confirmation all the same
		if record.Synchronous() {
			_, err = a.tellStored(ctx)
		}
	case !a.haltOnLeftTimeline(ctx, record, status) && !a.isInformed(status.Receiver.Timeline):
		err = a.becomeInformed(ctx, record, status.Receiver.Timeline)
	}
	if err != nil {
		a.expireCIB()
		a.log.Infof("the cluster's record cannot be looked at: %v", err)
	}
}

// isInformed says that becomeInformed has nothing to do.
func (a *agent) isInformed(t wal.Timeline) bool {
	m, s := a.remembered(), a.stored()
	return m.Told == a.knowledgeText(s.Knowledge(true)) && m.ToldOn == t && (system.Within(a.host, m.ToldAt, verifyEvery) || !s.Record.Synchronous() && !s.FollowsOutside)
}

// becomeInformed makes a standby unbroken that receives a timeline from the record's primary, if that one has no later record.
func (a *agent) becomeInformed(ctx context.Context, record *election.Record, t wal.Timeline) error {
	done, err := record == nil, error(nil)
	if record != nil {
		done, err = a.askForWord(ctx, record, t)
	}
	if done {
		a.remember(func(m *memory) {
			m.Told, m.ToldAt, m.ToldOn = a.knowledgeText(a.stored().Knowledge(true)), a.host.Now(), t
		})
	}
	return err
}

// tellStored brings the attribute up to date with the disk, and returns what it says then. It makes no node unbroken.
func (a *agent) tellStored(ctx context.Context) (election.Knowledge, error) {
	told, err := a.ownKnowledge(ctx)
	k := a.stored().Knowledge(told.Unbroken)
	if err == nil && k.String() != told.String() {
		err = a.publishAndWait(ctx, k)
	}
	return k, err
}

// askForWord tells what this node has stored before it reads what the primary has: one of the two then sees the other's latest.
// done is false where the next monitor is to ask again.
func (a *agent) askForWord(ctx context.Context, record *election.Record, t wal.Timeline) (done bool, err error) {
	s := a.stored()
	if !record.Synchronous() || s.Record.Version() != record.Version() {
		return a.lookForOutsider(ctx, record, t)
	}
	told, err := a.tellStored(ctx)
	if err != nil {
		return false, err
	}
	vouched, err := a.primaryVouches(ctx, record, t)
	if err != nil {
		return false, err
	}
	if !vouched { // of another timeline than the record's no word comes before the record has changed
		done, err := a.lookForOutsider(ctx, record, t)
		return done && (t != record.History.Timeline || a.stored().FollowsOutside), err
	}
	if s, err = a.store(ctx, election.Stored.Confirmed); err == nil && s.Knowledge(true).String() != told.String() {
		err = a.publish(ctx, s.Knowledge(true))
	}
	return err == nil, err
}

// primaryVouches says that the record's primary has no later record, and has made way for no other node. One with an older agent
// publishes nothing, and writes no revision: Pacemaker's word has to do.
func (a *agent) primaryVouches(ctx context.Context, record *election.Record, t wal.Timeline) (bool, error) {
	if len(record.Next) > 0 || record.History.Timeline != t {
		return false, nil
	}
	known, replaced, err := a.publishedOrReplaced(ctx)
	older := record.Revision == 0 || slices.Contains(replaced, record.Node)
	if k, found := known[record.Node]; err != nil || found || !older {
		return err == nil && k.VouchesFor(record.Version()), err
	}
	promoted, err := a.crm.Promoted(ctx, a.req.Instance)
	return slices.Contains(promoted, record.Node), err
}

// confirmed says whether the setting may change from have to want. Where that takes longer than some monitors it warns, now and
// then, and has stopped instances probed: their stop may not have got as far as markBroken.
func (a *agent) confirmed(ctx context.Context, record election.Record, have, want election.Rule) (bool, error) {
	missing, stopped, err := a.unconfirmed(ctx, record, have, want)
	since := a.remembered().ListAwaited
	if err != nil || len(missing) == 0 || system.Within(a.host, since, untoldWait) {
		return err == nil && len(missing) == 0, err
	}
	a.remember(func(m *memory) { m.ListAwaited = a.host.Now() })
	if !system.Within(a.host, since, 2*untoldWait) {
		return false, nil
	}
	a.log.Warnf("synchronous_standby_names is left as it is: the cluster's record has not been stored by %s", strings.Join(missing, ", "))
	return false, forEach(stopped, func(node string) error { return a.crm.Probe(ctx, a.req.Instance, node) })
}

// unconfirmed are the nodes whose confirmation of the record is missing before the setting may change from have to want.
// stopped are those of them that a probe can ask. Pacemaker is asked last: a node that it calls stopped then has heard of the
// record by the time it is unbroken again.
func (a *agent) unconfirmed(ctx context.Context, record election.Record, have, want election.Rule) (missing, stopped []string, err error) {
	known, err := a.published(ctx)
	if err != nil {
		return nil, nil, err
	}
	s, err := a.crm.State(ctx)
	if err != nil {
		return nil, nil, err
	}
	var peers []election.Peer
	for _, node := range s.Nodes {
		name := node.Name
		if name == have.Primary || node.Remote {
			continue
		}
		p := election.Peer{Node: name, Away: node.IsKnown() && s.IsStopped(a.req.Instance, name)}
		if k, found := known[name]; found {
			p.Knowledge = &k
			if k.Unbroken && k.Version.Before(record.Version()) && a.isAway(s, node) {
				stopped = append(stopped, name)
			}
		} else {
			p.HasCopy = p.Away && !node.Online || node.Online && a.hasCopy(ctx, name, record.String()) == nil
		}
		peers = append(peers, p)
	}
	if unaware := election.Unaware(record.Version(), peers); !have.MayChange(want, unaware) {
		return unaware, stopped, nil
	}
	return nil, nil, nil
}

// hasCopy says whether a node's own copy of the CIB has the record.
func (a *agent) hasCopy(ctx context.Context, node, record string) error {
	there, err := a.crm.PropertyAt(ctx, node, a.req.Instance)
	if err == nil && there != record {
		err = errors.New("it has another one")
	}
	if err != nil {
		return fmt.Errorf("commits go on waiting until %s has the cluster's record: %w", node, err)
	}
	return nil
}

// setup is what an election has to know of the cluster.
func (a *agent) setup(ctx context.Context, record *election.Record, votes []election.Vote) (election.Setup, error) {
	s := election.Setup{Keeping: election.KeepingOf(a.conf.Sync)}
	if s.Keeping == election.Fixed || !a.conf.SyncGuard || !record.NeedsNodes(votes) {
		return s, nil
	}
	ctx, cancel := context.WithTimeout(ctx, attributeWait)
	defer cancel()
	cib, err := a.crm.CIB(ctx)
	if err != nil {
		return s, fmt.Errorf("it is not known which nodes the cluster has: %w", err)
	}
	s.Nodes = cib.DatabaseNodes(a.req.Instance)
	return s, nil
}

// attrStored is a private node attribute: what a node has stored of the record, and whom it has voted for; see knowledge.go.
const attrStored = "stored"

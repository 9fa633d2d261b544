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
func (rec *recordKeeper) cibChanged() (changed bool) {
	if saved, err := rec.host.CIBSaved(); err == nil {
		rec.state.update(func(m *recordState) { changed, m.CIBWritten = !m.CIBWritten.Equal(saved), saved })
	}
	return changed
}

// published is what the nodes tell.
func (rec *recordKeeper) published(ctx context.Context) (map[string]election.Knowledge, error) {
	known, _, err := rec.publishedOrReplaced(ctx)
	return known, err
}

// publishedOrReplaced also names the nodes on which another agent has taken the place of the one that told.
func (rec *recordKeeper) publishedOrReplaced(ctx context.Context) (known map[string]election.Knowledge, replaced []string, err error) {
	ctx, cancel := context.WithTimeout(ctx, attrdTimeout)
	defer cancel()
	var texts, versions map[string]string
	var unasked error
	err = sideBySide(
		func() { versions, unasked = rec.crm.PrivateOfAll(ctx, crm.VersionAttribute(rec.req.Instance)) },
		func() (err error) { texts, err = rec.crm.PrivateOfAll(ctx, rec.req.attribute(attrStored)); return err })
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
func (rec *recordKeeper) ownKnowledge(ctx context.Context) (election.Knowledge, error) {
	text, _, err := rec.crm.Private(ctx, rec.req.Node(), rec.req.attribute(attrStored))
	k, _ := knowledgeIn(text, rec.program)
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

func (rec *recordKeeper) knowledgeText(k election.Knowledge) string {
	return k.String() + writtenBy + rec.program
}

func (rec *recordKeeper) publish(ctx context.Context, k election.Knowledge) error {
	rec.state.update(func(m *recordState) { m.Told = "" })
	return rec.crm.SetPrivate(ctx, rec.req.Node(), rec.req.attribute(attrStored), rec.knowledgeText(k))
}

// publishAndWait returns when the other nodes can have it: what they are asked next, they have answered since.
func (rec *recordKeeper) publishAndWait(ctx context.Context, k election.Knowledge) error {
	if err := rec.publish(ctx, k); err != nil {
		return err
	}
	return rec.peers.awaitAttribute(ctx, rec.req.Node(), rec.req.attribute(attrStored), rec.knowledgeText(k))
}

// storeVote stores that this node lets the candidates be promoted, and tells the others. Without candidates it stores the record
// only. The result is for the ballot.
func (rec *recordKeeper) storeVote(ctx context.Context, record *election.Record, candidates ...string) (*election.Knowledge, error) {
	if !record.Synchronous() || rec.req.Node() == "" {
		if k := rec.stored().Knowledge(false); record != nil && k.FollowsOutside {
			return &k, nil
		}
		return nil, nil
	}
	known, err := rec.published(ctx)
	s, unstored := rec.storeOrWarn(ctx, func(s election.Stored) election.Stored { return s.Seeing(*record).Voting(known, candidates...) })
	if unstored != nil {
		return nil, unstored
	}
	told := known[rec.req.Node()]
	k := s.Knowledge(told.Unbroken)
	if err == nil && k.String() != told.String() {
		ctx, cancel := context.WithTimeout(ctx, attrdTimeout)
		defer cancel()
		err = rec.publish(ctx, k)
	}
	if err != nil { // the vote does not claim to be unbroken then, or tells the same by itself
		rec.log.Infof("the other nodes are not told what this one has stored: %v", err)
	}
	return &k, nil
}

// consentToMove stores the vote that a switchover or a handover does not ask for. A primary that is stopped next votes by where
// its WAL ends, for whichever of the other nodes Pacemaker chooses in the end.
func (rec *recordKeeper) consentToMove(ctx context.Context) error {
	t, self := rec.req.transition(), rec.req.Node()
	var candidates []string
	switch {
	case t.Kind == election.Switchover && t.Candidate != "":
		candidates = []string{t.Candidate}
	case t.Kind == election.Handover && t.OldPrimary == self:
		candidates = t.Voters
	}
	s := rec.stored()
	if len(s.Voting(nil, candidates...).VotedFor) == len(s.VotedFor) || !s.Record.Synchronous() {
		return nil
	}
	record, err := rec.readBriefly(ctx)
	if err == nil {
		_, err = rec.storeVote(ctx, record, candidates...)
	}
	return err
}

// markBroken is for an instance that is down: the primary may go on without its confirmation from now on.
func (rec *recordKeeper) markBroken(ctx context.Context) {
	if rec.req.Node() == "" {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, withdrawTimeout)
	defer cancel()
	k, err := rec.ownKnowledge(ctx)
	if k.Unbroken {
		k.Unbroken = false
		err = rec.publish(ctx, k)
	}
	if err != nil {
		rec.log.Infof("the primary may wait for this stopped standby before it changes its list: %v", err)
	}
}

// publishAsPrimary is for the primary, when the record is up to date: it tells which one that is.
func (rec *recordKeeper) publishAsPrimary(ctx context.Context, record election.Record) error {
	if !record.Synchronous() {
		return nil
	}
	s, err := rec.storeOrWarn(ctx, election.Stored.Confirmed)
	k, m := s.Knowledge(true), rec.state.get()
	k.Version = record.Version()
	if err != nil || m.Told == rec.knowledgeText(k) && system.Within(rec.host, m.ToldAt, verifyInterval) {
		return err
	}
	if err := rec.publishAndWait(ctx, k); err != nil {
		return err
	}
	rec.state.update(func(m *recordState) { m.Told, m.ToldAt = rec.knowledgeText(k), rec.host.Now() })
	return nil
}

// followRecord is for a standby's monitor. It stores the record when that may have changed, and has the primary vouch for it.
func (sb *standbyMonitor) followRecord(ctx context.Context, status pg.Status) {
	if !sb.req.Recurring() {
		return
	}
	_, halted := sb.receiver.current()
	streams, changed := status.Streams() && !halted, sb.records.cibChanged() || status.Streams() && sb.records.lastSeen().Recorded.IsZero()
	if !changed && (!streams || sb.records.isConfirmed(status.Receiver.Timeline)) {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, standbyQueryTimeout)
	defer cancel()
	record, err := sb.records.read(ctx)
	switch {
	case err != nil:
	case !streams: // the primary waits for its confirmation all the same
		if record.Synchronous() {
			_, err = sb.records.publishStored(ctx)
		}
	case !sb.receiver.haltOnLeftTimeline(ctx, record, status) && !sb.records.isConfirmed(status.Receiver.Timeline):
		err = sb.records.confirmWithPrimary(ctx, record, status.Receiver.Timeline)
	}
	if err != nil {
		sb.records.expireCIB()
		sb.log.Infof("the cluster's record cannot be looked at: %v", err)
	}
}

// isConfirmed says that confirmWithPrimary has nothing to do.
func (rec *recordKeeper) isConfirmed(t wal.Timeline) bool {
	m, s := rec.state.get(), rec.stored()
	return m.Told == rec.knowledgeText(s.Knowledge(true)) && m.ToldOn == t && (system.Within(rec.host, m.ToldAt, verifyInterval) || !s.Record.Synchronous() && !s.FollowsOutside)
}

// confirmWithPrimary makes a standby unbroken that receives a timeline from the record's primary, if that one has no later record.
func (rec *recordKeeper) confirmWithPrimary(ctx context.Context, record *election.Record, t wal.Timeline) error {
	done, err := record == nil, error(nil)
	if record != nil {
		done, err = rec.compareWithPrimary(ctx, record, t)
	}
	if done {
		rec.state.update(func(m *recordState) {
			m.Told, m.ToldAt, m.ToldOn = rec.knowledgeText(rec.stored().Knowledge(true)), rec.host.Now(), t
		})
	}
	return err
}

// publishStored brings the attribute up to date with the disk, and returns what it says then. It makes no node unbroken.
func (rec *recordKeeper) publishStored(ctx context.Context) (election.Knowledge, error) {
	told, err := rec.ownKnowledge(ctx)
	k := rec.stored().Knowledge(told.Unbroken)
	if err == nil && k.String() != told.String() {
		err = rec.publishAndWait(ctx, k)
	}
	return k, err
}

// compareWithPrimary tells what this node has stored before it reads what the primary has: one of the two then sees the other's latest.
// done is false where the next monitor is to ask again.
func (rec *recordKeeper) compareWithPrimary(ctx context.Context, record *election.Record, t wal.Timeline) (done bool, err error) {
	s := rec.stored()
	if !record.Synchronous() || s.Record.Version() != record.Version() {
		return rec.lookForOutsider(ctx, record, t)
	}
	told, err := rec.publishStored(ctx)
	if err != nil {
		return false, err
	}
	vouched, err := rec.primaryVouches(ctx, record, t)
	if err != nil {
		return false, err
	}
	if !vouched { // of another timeline than the record's no word comes before the record has changed
		done, err := rec.lookForOutsider(ctx, record, t)
		return done && (t != record.History.Timeline || rec.stored().FollowsOutside), err
	}
	if s, err = rec.store(ctx, election.Stored.Confirmed); err == nil && s.Knowledge(true).String() != told.String() {
		err = rec.publish(ctx, s.Knowledge(true))
	}
	return err == nil, err
}

// primaryVouches says that the record's primary has no later record, and has made way for no other node. One with an older agent
// publishes nothing, and writes no revision: Pacemaker's word has to do.
func (rec *recordKeeper) primaryVouches(ctx context.Context, record *election.Record, t wal.Timeline) (bool, error) {
	if len(record.Next) > 0 || record.History.Timeline != t {
		return false, nil
	}
	known, replaced, err := rec.publishedOrReplaced(ctx)
	older := record.Revision == 0 || slices.Contains(replaced, record.Node)
	if k, found := known[record.Node]; err != nil || found || !older {
		return err == nil && k.VouchesFor(record.Version()), err
	}
	promoted, err := rec.crm.Promoted(ctx, rec.req.Instance)
	return slices.Contains(promoted, record.Node), err
}

// confirmed says whether the setting may change from have to want. Where that takes longer than some monitors it warns, now and
// then, and has stopped instances probed: their stop may not have got as far as markBroken.
func (sy *listKeeper) confirmed(ctx context.Context, record election.Record, have, want election.Rule) (bool, error) {
	missing, stopped, err := sy.unconfirmed(ctx, record, have, want)
	since := sy.state.get().ListAwaited
	if err != nil || len(missing) == 0 || system.Within(sy.host, since, untoldWait) {
		return err == nil && len(missing) == 0, err
	}
	sy.state.update(func(m *syncrepState) { m.ListAwaited = sy.host.Now() })
	if !system.Within(sy.host, since, 2*untoldWait) {
		return false, nil
	}
	sy.log.Warnf("synchronous_standby_names is left as it is: the cluster's record has not been stored by %s", strings.Join(missing, ", "))
	return false, forEach(stopped, func(node string) error { return sy.crm.Probe(ctx, sy.req.Instance, node) })
}

// unconfirmed are the nodes whose confirmation of the record is missing before the setting may change from have to want.
// stopped are those of them that a probe can ask. Pacemaker is asked last: a node that it calls stopped then has heard of the
// record by the time it is unbroken again.
func (sy *listKeeper) unconfirmed(ctx context.Context, record election.Record, have, want election.Rule) (missing, stopped []string, err error) {
	known, err := sy.records.published(ctx)
	if err != nil {
		return nil, nil, err
	}
	s, err := sy.crm.State(ctx)
	if err != nil {
		return nil, nil, err
	}
	var peers []election.Peer
	for _, node := range s.Nodes {
		name := node.Name
		if name == have.Primary || node.Remote {
			continue
		}
		p := election.Peer{Node: name, Away: node.IsKnown() && s.IsStopped(sy.req.Instance, name)}
		if k, found := known[name]; found {
			p.Knowledge = &k
			if k.Unbroken && k.Version.Before(record.Version()) && sy.peers.isAway(s, node) {
				stopped = append(stopped, name)
			}
		} else {
			p.HasCopy = p.Away && !node.Online || node.Online && sy.records.hasCopy(ctx, name, record.String()) == nil
		}
		peers = append(peers, p)
	}
	if unaware := election.Unaware(record.Version(), peers); !have.MayChange(want, unaware) {
		return unaware, stopped, nil
	}
	return nil, nil, nil
}

// hasCopy says whether a node's own copy of the CIB has the record.
func (rec *recordKeeper) hasCopy(ctx context.Context, node, record string) error {
	there, err := rec.crm.PropertyAt(ctx, node, rec.req.Instance)
	if err == nil && there != record {
		err = errors.New("it has another one")
	}
	if err != nil {
		return fmt.Errorf("commits go on waiting until %s has the cluster's record: %w", node, err)
	}
	return nil
}

// setup is what an election has to know of the cluster.
func (vt *electionVoter) setup(ctx context.Context, record *election.Record, votes []election.Vote) (election.Setup, error) {
	s := election.Setup{Keeping: election.KeepingOf(vt.conf.Sync)}
	if s.Keeping == election.Fixed || !vt.conf.SyncGuard || !record.NeedsNodes(votes) {
		return s, nil
	}
	ctx, cancel := context.WithTimeout(ctx, attrdTimeout)
	defer cancel()
	cib, err := vt.crm.CIB(ctx)
	if err != nil {
		return s, fmt.Errorf("it is not known which nodes the cluster has: %w", err)
	}
	s.Nodes = cib.DatabaseNodes(vt.req.Instance)
	return s, nil
}

// attrStored is a private node attribute: what a node has stored of the record, and whom it has voted for; see knowledge.go.
const attrStored = "stored"

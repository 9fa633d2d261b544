package record

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"pgsqlms/internal/agent/parallel"
	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/election"
	"pgsqlms/internal/wal"
)

// With synchronous replication each node tells the others what it has stored: election.Knowledge, in a private attribute. That
// a node is unbroken stands there and nowhere else, so it ends with the node's membership, and the primary sees what the node
// will say in its vote.

// writtenBy stands in the attribute before the version of the agent. An older one that takes its place does not keep it up.
const writtenBy = " agent="

// CIBChanged says whether Pacemaker has saved the CIB since it was last asked. It is a hint that costs no program.
func (rec *Keeper) CIBChanged() (changed bool) {
	if saved, err := rec.host.CIBSaved(); err == nil {
		rec.state.Update(func(m *State) { changed, m.CIBWritten = !m.CIBWritten.Equal(saved), saved })
	}
	return changed
}

// OncePerCIB runs check when the saved CIB has stayed the same for quiet, unless check has already succeeded for that CIB.
func (rec *Keeper) OncePerCIB(quiet time.Duration, check func() error) error {
	saved, err := rec.host.CIBSaved()
	if err != nil || saved.Equal(rec.state.Get().CIBChecked) || system.Within(rec.host, saved, quiet) {
		return nil //nolint:nilerr // without that file no change can be seen
	}
	if err := check(); err != nil {
		return err
	}
	rec.state.Update(func(m *State) { m.CIBChecked = saved })
	return nil
}

// Published is what the nodes tell.
func (rec *Keeper) Published(ctx context.Context) (map[string]election.Knowledge, error) {
	known, _, err := rec.publishedOrReplaced(ctx)
	return known, err
}

// publishedOrReplaced also names the nodes on which another agent has taken the place of the one that told.
func (rec *Keeper) publishedOrReplaced(ctx context.Context) (known map[string]election.Knowledge, replaced []string, err error) {
	ctx, cancel := context.WithTimeout(ctx, timing.AttrdTimeout)
	defer cancel()
	var texts, versions map[string]string
	var unasked error
	err = parallel.Beside(
		func() { versions, unasked = rec.crm.PrivateOfAll(ctx, crm.VersionAttribute(rec.req.Instance)) },
		func() (err error) { texts, err = rec.crm.PrivateOfAll(ctx, rec.req.Attribute(attrStored)); return err })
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
func (rec *Keeper) ownKnowledge(ctx context.Context) (election.Knowledge, error) {
	text, _, err := rec.crm.Private(ctx, rec.req.Node(), rec.req.Attribute(attrStored))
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

func (rec *Keeper) knowledgeText(k election.Knowledge) string {
	return k.String() + writtenBy + rec.program
}

func (rec *Keeper) publish(ctx context.Context, k election.Knowledge) error {
	rec.state.Update(func(m *State) { m.StoredPublished = "" })
	return rec.crm.SetPrivate(ctx, rec.req.Node(), rec.req.Attribute(attrStored), rec.knowledgeText(k))
}

// publishAndWait returns when the other nodes can have it: what they are asked next, they have answered since.
func (rec *Keeper) publishAndWait(ctx context.Context, k election.Knowledge) error {
	if err := rec.publish(ctx, k); err != nil {
		return err
	}
	return rec.peers.AwaitAttribute(ctx, rec.req.Node(), rec.req.Attribute(attrStored), rec.knowledgeText(k))
}

// StoreVote stores that this node lets the candidates be promoted, and tells the others. Without candidates it stores the record
// only. The result is for the ballot.
func (rec *Keeper) StoreVote(ctx context.Context, record *election.Record, candidates ...string) (*election.Knowledge, error) {
	if !record.Synchronous() || rec.req.Node() == "" {
		if k := rec.Stored().Knowledge(false); record != nil && k.FollowsOutside {
			return &k, nil
		}
		return nil, nil
	}
	known, err := rec.Published(ctx)
	s, unstored := rec.storeOrWarn(ctx, func(s election.Stored) election.Stored { return s.AfterSeeing(*record).Voting(known, candidates...) })
	if unstored != nil {
		return nil, unstored
	}
	told := known[rec.req.Node()]
	k := s.Knowledge(told.Unbroken)
	if err == nil && k.String() != told.String() {
		ctx, cancel := context.WithTimeout(ctx, timing.AttrdTimeout)
		defer cancel()
		err = rec.publish(ctx, k)
	}
	if err != nil { // the vote does not claim to be unbroken then, or tells the same by itself
		rec.log.Infof("the other nodes are not told what this one has stored: %v", err)
	}
	return &k, nil
}

// ConsentToMove stores the vote that a switchover or a handover does not ask for. A primary that is stopped next votes by where
// its WAL ends, for whichever of the other nodes Pacemaker chooses in the end.
func (rec *Keeper) ConsentToMove(ctx context.Context) error {
	t, self := rec.req.Transition(), rec.req.Node()
	var candidates []string
	switch {
	case t.Kind == election.Switchover && t.Candidate != "":
		candidates = []string{t.Candidate}
	case t.Kind == election.Handover && t.OldPrimary == self:
		candidates = t.Voters
	}
	s := rec.Stored()
	if len(s.Voting(nil, candidates...).VotedFor) == len(s.VotedFor) || !s.Record.Synchronous() {
		return nil
	}
	record, err := rec.ReadBriefly(ctx)
	if err == nil {
		_, err = rec.StoreVote(ctx, record, candidates...)
	}
	return err
}

// MarkBroken is for an instance that is down: the primary may go on without its confirmation from now on.
func (rec *Keeper) MarkBroken(ctx context.Context) {
	if rec.req.Node() == "" {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, timing.WithdrawTimeout)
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

// PublishAsPrimary is for the primary, when the record is up to date: it tells which one that is.
func (rec *Keeper) PublishAsPrimary(ctx context.Context, record election.Record) error {
	if !record.Synchronous() {
		return nil
	}
	s, err := rec.storeOrWarn(ctx, election.Stored.Confirmed)
	k, m := s.Knowledge(true), rec.state.Get()
	k.Version = record.Version()
	if err != nil || m.StoredPublished == rec.knowledgeText(k) && system.Within(rec.host, m.StoredPublishedAt, timing.VerifyInterval) {
		return err
	}
	if err := rec.publishAndWait(ctx, k); err != nil {
		return err
	}
	rec.state.Update(func(m *State) { m.StoredPublished, m.StoredPublishedAt = rec.knowledgeText(k), rec.host.Now() })
	return nil
}

// IsConfirmed says that confirmWithPrimary has nothing to do.
func (rec *Keeper) IsConfirmed(t wal.Timeline) bool {
	m, s := rec.state.Get(), rec.Stored()
	return m.StoredPublished == rec.knowledgeText(s.Knowledge(true)) && m.ConfirmedTimeline == t && (system.Within(rec.host, m.StoredPublishedAt, timing.VerifyInterval) || !s.Record.Synchronous() && !s.FollowsOutside)
}

// ConfirmWithPrimary makes a standby unbroken that receives a timeline from the record's primary, if that one has no later record.
func (rec *Keeper) ConfirmWithPrimary(ctx context.Context, record *election.Record, t wal.Timeline) error {
	done, err := record == nil, error(nil)
	if record != nil {
		done, err = rec.compareWithPrimary(ctx, record, t)
	}
	if done {
		rec.state.Update(func(m *State) {
			m.StoredPublished, m.StoredPublishedAt, m.ConfirmedTimeline = rec.knowledgeText(rec.Stored().Knowledge(true)), rec.host.Now(), t
		})
	}
	return err
}

// PublishStored brings the attribute up to date with the disk, and returns what it says then. It makes no node unbroken.
func (rec *Keeper) PublishStored(ctx context.Context) (election.Knowledge, error) {
	told, err := rec.ownKnowledge(ctx)
	k := rec.Stored().Knowledge(told.Unbroken)
	if err == nil && k.String() != told.String() {
		err = rec.publishAndWait(ctx, k)
	}
	return k, err
}

// compareWithPrimary tells what this node has stored before it reads what the primary has: one of the two then sees the other's latest.
// done is false where the next monitor is to ask again.
func (rec *Keeper) compareWithPrimary(ctx context.Context, record *election.Record, t wal.Timeline) (done bool, err error) {
	s := rec.Stored()
	if !record.Synchronous() || s.Record.Version() != record.Version() {
		return rec.lookForOutsider(ctx, record, t)
	}
	told, err := rec.PublishStored(ctx)
	if err != nil {
		return false, err
	}
	vouched, err := rec.primaryVouches(ctx, record, t)
	if err != nil {
		return false, err
	}
	if !vouched { // of another timeline than the record's no word comes before the record has changed
		done, err := rec.lookForOutsider(ctx, record, t)
		return done && (t != record.History.Timeline || rec.Stored().FollowsOutside), err
	}
	if s, err = rec.Store(ctx, election.Stored.Confirmed); err == nil && s.Knowledge(true).String() != told.String() {
		err = rec.publish(ctx, s.Knowledge(true))
	}
	return err == nil, err
}

// primaryVouches says that the record's primary has no later record, and has made way for no other node. One with an older agent
// publishes nothing, and writes no revision: Pacemaker's word has to do.
func (rec *Keeper) primaryVouches(ctx context.Context, record *election.Record, t wal.Timeline) (bool, error) {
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

// CheckCopy says whether a node's own copy of the CIB has the record.
func (rec *Keeper) CheckCopy(ctx context.Context, node, record string) error {
	there, err := rec.crm.PropertyAt(ctx, node, rec.req.Instance)
	if err == nil && there != record {
		err = errors.New("it has another one")
	}
	if err != nil {
		return fmt.Errorf("commits go on waiting until %s has the cluster's record: %w", node, err)
	}
	return nil
}

// attrStored is a private node attribute: what a node has stored of the record, and whom it has voted for; see knowledge.go.
const attrStored = "stored"

// CheckAllCopies says whether every node of the partition has the record in its own copy of the CIB. It is all that a node with
// an older agent goes by.
func (rec *Keeper) CheckAllCopies(ctx context.Context, record string) error {
	members, err := rec.crm.Members(ctx)
	if err != nil {
		return err
	}
	return parallel.Each(members, func(node string) error { return rec.CheckCopy(ctx, node, record) })
}

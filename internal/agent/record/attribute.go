package record

import (
	"context"
	"errors"
	"strings"

	"pgsqlms/internal/agent/parallel"
	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/election"
)

// attrStored is a private node attribute: what a node has stored of the record, and whom it has voted for; see knowledge.go.
const attrStored = "stored"

// With synchronous replication each node tells the others what it has stored: election.Knowledge, in a private attribute. That
// a node is unbroken stands there and nowhere else, so it ends with the node's membership, and the primary sees what the node
// will say in its vote.

// writtenBy stands in the attribute before the version of the agent. An older one that takes its place does not keep it up.
const writtenBy = " agent="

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

// PublishStored brings the attribute up to date with the disk, and returns what it says then. It makes no node unbroken.
func (rec *Keeper) PublishStored(ctx context.Context) (election.Knowledge, error) {
	told, err := rec.ownKnowledge(ctx)
	k := rec.Stored().Knowledge(told.Unbroken)
	if err == nil && k.String() != told.String() {
		err = rec.publishAndWait(ctx, k)
	}
	return k, err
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

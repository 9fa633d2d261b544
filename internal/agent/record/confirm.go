package record

import (
	"context"
	"slices"

	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/election"
	"pgsqlms/internal/wal"
)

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

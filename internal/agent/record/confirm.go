package record

import (
	"context"
	"slices"

	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/election"
	"pgsqlms/internal/wal"
)

// IsConfirmed reports whether ConfirmWithPrimary has nothing to do for a standby that receives timeline t.
func (rk *Keeper) IsConfirmed(t wal.Timeline) bool { return rk.isConfirmed(rk.Stored(), t) }

// IsLasting reports whether a standby that receives timeline t can wait with reading the record until Pacemaker has saved a
// change of the CIB. A primary that is alone may soon wait for this standby again. Until the standby has stored that, it could not
// take over after a power loss. And a new primary confirms a standby only once that has stored the record of the new timeline. No
// such record follows if the primary is outside the cluster.
func (rk *Keeper) IsLasting(t wal.Timeline) bool {
	s := rk.Stored()
	behind := s.Record.Synchronous() && s.Record.History.Timeline < t && !s.FollowsForeignPrimary
	return rk.isConfirmed(s, t) && !s.Record.Alone() && !behind
}

func (rk *Keeper) isConfirmed(s election.Stored, t wal.Timeline) bool {
	st := rk.State.Get()
	return st.StoredPublished == rk.formatAttribute(s.StoredSummary(true)) && st.ConfirmedTimeline == t &&
		(system.Within(rk.Host, st.StoredPublishedAt, timing.VerifyInterval) || !s.Record.Synchronous() && !s.FollowsForeignPrimary)
}

// ConfirmWithPrimary makes a standby unbroken if it receives timeline t from the record's primary, and that has no later record.
// It publishes what this node has stored before it reads what the primary has, so that at least one of them sees the other's latest
// value. For attributesLost, see PublishStored.
func (rk *Keeper) ConfirmWithPrimary(ctx context.Context, record *election.Record, t wal.Timeline) (attributesLost bool, err error) {
	var done bool
	switch {
	case record == nil:
		done = true
	case !record.Synchronous() || rk.Stored().Record.Version() != record.Version():
		done, err = rk.detectForeignPrimary(ctx, record, t)
	default:
		var published election.StoredSummary
		if published, attributesLost, err = rk.PublishStored(ctx); err == nil {
			done, err = rk.compareWithPrimary(ctx, record, t, published)
		}
	}
	if done {
		rk.State.Update(func(st *State) {
			st.StoredPublished = rk.formatAttribute(rk.Stored().StoredSummary(true))
			st.StoredPublishedAt, st.ConfirmedTimeline = rk.Host.Now(), t
		})
	}
	return attributesLost, err
}

// compareWithPrimary stores and publishes the confirmation if the primary vouches for the record. If done is false, the next monitor
// has to try again.
func (rk *Keeper) compareWithPrimary(
	ctx context.Context, record *election.Record, t wal.Timeline, published election.StoredSummary,
) (done bool, err error) {
	primary, vouched, err := rk.primaryVouches(ctx, record, t)
	if err != nil {
		return false, err
	}
	if !vouched { // for another timeline than the record's, no primary vouches before the record has changed
		done, err := rk.detectForeignPrimary(ctx, record, t)
		return done && (t != record.History.Timeline || rk.Stored().FollowsForeignPrimary), err
	}
	s, err := rk.Store(ctx, func(s election.Stored) election.Stored { return s.ConfirmedBy(primary) })
	if err == nil && s.StoredSummary(true).String() != published.String() {
		err = rk.publish(ctx, s.StoredSummary(true))
	}
	majorityIsNew := record.Majority > 0 && !primary.InMajority && primary.Version.Before(record.Version())
	return err == nil && !majorityIsNew, err
}

// primaryVouches reports whether the record's primary has no later record, and has voted for no other node. A primary with an
// older agent publishes nothing and writes no revision; then it is enough that Pacemaker considers it promoted. k is what it publishes.
func (rk *Keeper) primaryVouches(ctx context.Context, record *election.Record, t wal.Timeline) (k election.StoredSummary, _ bool, _ error) {
	if len(record.Next) > 0 || record.History.Timeline != t {
		return k, false, nil
	}
	known, replaced, err := rk.publishedOrReplaced(ctx)
	older := record.Revision == 0 || slices.Contains(replaced, record.Node)
	if k, found := known[record.Node]; err != nil || found || !older {
		return k, err == nil && k.VouchesFor(record.Version()), err
	}
	promoted, err := rk.CRM.Promoted(ctx, rk.Req.Instance)
	return k, slices.Contains(promoted, record.Node), err
}

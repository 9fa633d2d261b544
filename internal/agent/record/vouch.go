package record

import (
	"context"

	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/election"
	"pgsqlms/internal/pg/wal"
)

// IsChecked reports whether CheckWithPrimary has nothing to do for a standby that receives timeline t.
func (rc *Recorder) IsChecked(t wal.Timeline) bool { return rc.isChecked(rc.Stored(), t) }

// IsLasting reports whether a standby that receives timeline t can put off reading the record until Pacemaker has saved
// a change of the CIB. Pacemaker may save it late, so in two cases the standby reads the record in each monitor.
func (rc *Recorder) IsLasting(t wal.Timeline) bool {
	stored := rc.Stored()

	// A new primary vouches for a standby only once the standby has stored the record of the new timeline. Example: n3
	// was restarted and streams timeline 6 from n2, but has stored only that the promotion has begun. Its record may be
	// outdated, so if n2 were lost now, the election might wait for n2. A foreign primary writes no record, so there is
	// nothing to read.
	behind := stored.Record.Synchronous() && stored.Record.History.Timeline < t && !stored.FollowsForeignPrimary

	// A primary that is alone may soon wait for this standby again. Example: n1 is alone, n2 and n3 return, and n1
	// records that its commits wait for them. All nodes lose power before the CIB is saved, and n1 does not return.
	// Unless a standby has stored the new record, n1 still counts as alone, and the election waits for it.
	return rc.isChecked(stored, t) && !stored.Record.Alone() && !behind
}

// isChecked reports whether the last result of CheckWithPrimary still applies.
func (rc *Recorder) isChecked(stored election.Stored, t wal.Timeline) bool {
	st := rc.State.Get()
	isUnchanged := st.StoredPublished == stored.StoredSummary(true).Published(rc.Program) && st.CheckedTimeline == t

	// attrd may lose the attribute, and a foreign primary may be replaced by one of the cluster. So both are checked
	// again from time to time.
	neverExpires := !stored.Record.Synchronous() && !stored.FollowsForeignPrimary
	isRecent := system.Within(rc.Host, st.StoredPublishedAt, timing.VerifyInterval)
	return isUnchanged && (isRecent || neverExpires)
}

// CheckWithPrimary lets a standby's record count as current if the standby receives timeline t from the record's
// primary, and the primary has no later record. For attributesLost, see PublishStored.
//
// Without it, a standby that was restarted would never have a current record again. With sync=prefer, n2 and n3 could
// then not rule out that the lost n1 was alone, and would wait for n1.
//
// It also notices a standby that streams from a foreign primary. Example: n2 and n3 follow another site, and that link
// breaks. If they had not noted whom they follow, n2 would be promoted beside that site's primary.
func (rc *Recorder) CheckWithPrimary(
	ctx context.Context, record *election.Record, t wal.Timeline,
) (attributesLost bool, err error) {
	var done bool
	switch {
	case record == nil:
		done = true
	case !record.Synchronous() || rc.Stored().Record.Version() != record.Version():
		// There is nothing to vouch for: no commit waits for a standby, or this node has not stored the record.
		done, err = rc.detectForeignPrimary(ctx, record, t)
	default:
		// The standby publishes what it has stored before it reads what the primary has, and the primary does likewise.
		// So at least one of them sees the other's latest value. Example of the other order: n2 has just joined, and
		// reads that n1 has revision 1. n1 publishes revision 2, and finds no attribute of n2. So n1 expects no trusted
		// vote of n2, and continues alone. n2 then claims that its stored revision 1 is current. If the CIB loses the
		// write, n2 could be elected without the commits of n1.
		var published election.StoredSummary
		if published, attributesLost, err = rc.PublishStored(ctx); err == nil {
			done, err = rc.compareWithPrimary(ctx, record, t, published)
		}
	}
	if done {
		rc.State.Update(func(st *State) {
			st.StoredPublished = rc.Stored().StoredSummary(true).Published(rc.Program)
			st.StoredPublishedAt, st.CheckedTimeline = rc.Host.Now(), t
		})
	}
	return attributesLost, err
}

// compareWithPrimary stores and publishes that this node's record is current, if the primary vouches for the record. If
// done is false, the next monitor has to try again.
func (rc *Recorder) compareWithPrimary(
	ctx context.Context, record *election.Record, t wal.Timeline, published election.StoredSummary,
) (done bool, err error) {
	vouched, err := rc.primaryVouches(ctx, record, t)
	if err != nil {
		return false, err
	}

	// Streaming alone proves nothing. Example: n1 continues alone while n2 is stopped. n2 is started and streams, but
	// its CIB still says that commits wait for n2. If that record counted as current and n1 were lost, n2 would be
	// elected without the commits that it has not received yet.
	if !vouched {
		done, err := rc.detectForeignPrimary(ctx, record, t)
		if !done {
			return false, err
		}

		// Asking again is of no use on another timeline than the record's, for which no primary vouches before the
		// record has changed. Nor does a foreign primary ever vouch.
		return t != record.History.Timeline || rc.Stored().FollowsForeignPrimary, err
	}
	s, err := rc.Store(ctx, election.Stored.Vouched)
	if err == nil && s.StoredSummary(true).String() != published.String() {
		err = rc.publish(ctx, s.StoredSummary(true))
	}
	return err == nil, err
}

// primaryVouches reports whether the record's primary has no later record, and has voted for no other node.
func (rc *Recorder) primaryVouches(ctx context.Context, record *election.Record, t wal.Timeline) (bool, error) {
	// During an unfinished promotion, or on another timeline, the standby may be streaming from another node than the
	// record's primary.
	if len(record.Next) > 0 || record.History.Timeline != t {
		return false, nil
	}
	known, err := rc.Published(ctx)
	return err == nil && known[record.Node].VouchesFor(record.Version()), err
}

package record

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"pgsqlms/internal/agent/parallel"
	"pgsqlms/internal/election"
	"pgsqlms/internal/sys/failpoint"
)

// Write replaces present with wanted, and sets the version of wanted. The primary calls it right after its promotion,
// and when its rule changes. proposes means that wanted only proposes a looser rule, on which the primary does not act
// yet.
func (rc *Recorder) Write(ctx context.Context, present, wanted *election.Record, proposes bool) error {
	failpoint.Hit("monitor-record")
	st := rc.State.Get()

	// The first record after a deletion must be later than any that a node may bring back. Example: the record is
	// deleted while n3 is off. n3 may have stored a higher serial than any running node, so the term comes from the
	// clock.
	if present == nil {
		if last := rc.lastSerial(ctx); last > 0 {
			wanted.Serial = max(last+1, wanted.InTerm(rc.TermByClock()).Serial)
		}
	}
	if present.Version().Serial == wanted.Serial || rc.KeepsList() {
		wanted.Revision++
	}
	rc.Cause.AddTo(wanted, rc.Server.PromotedAt())

	// The record goes to this node's disk first. Example: n1 continues alone, acknowledges commits, and loses power;
	// the CIB loses the write. If n1 had not stored the record, its own vote would not show that it was alone.
	//
	// A mere proposal is not stored: a rule that never comes into force must not survive a restart of the node. An
	// election tells by the vote of n1 whether n1 has acted on the proposal.
	if !proposes || !rc.Stored().Record.SamePromotion(wanted) {
		if _, err := rc.storeOrWarn(ctx, seeing(*wanted)); err != nil {
			return err
		}
	}
	rc.Journal.NoteRecord(st.Record, wanted.String())
	rc.Log.Infof("the promotion record is now: %s", wanted)

	// Saved first: after a timeout it is unknown whether the write happened, and restore must treat this record as the
	// later one.
	rc.State.Save(func(st *State) { st.Record, st.Recorded, st.RuleInForceAt = wanted.String(), time.Time{}, 0 })
	if err := rc.CRM.SetProperty(ctx, rc.Req.Instance, wanted.String()); err != nil {
		return err
	}
	rc.State.Update(func(st *State) { st.Recorded, st.BegunSerial = rc.Host.Now(), 0 })
	return nil
}

// lastSerial returns the highest serial that any node has stored, for a record that was deleted or cannot be parsed.
func (rc *Recorder) lastSerial(ctx context.Context) uint64 {
	last := rc.Stored().LastSerial
	known, _ := rc.Published(ctx) // after an error, this node's own serial is usually the latest
	for _, summary := range known {
		last = max(last, summary.Version.Serial)
	}
	return last
}

// RaiseAdminEpoch makes this CIB, with its record, count as newer than any that an absent node may bring back.
//
// Pacemaker compares admin_epoch first, so the number of changes that the absent node has made no longer matters.
func (rc *Recorder) RaiseAdminEpoch(ctx context.Context) error { return rc.CRM.RaiseAdminEpoch(ctx) }

// NoteBegun remembers the record with which this node's promotion begins; see election.Record.Overtakes.
func (rc *Recorder) NoteBegun(next election.Record) {
	rc.State.Update(func(st *State) { st.BegunSerial = next.Serial })
}

// WriteBegun writes the record of a promotion that is about to begin, to the disk and to the CIB.
//
// The record is written before the promotion, and again by the new primary right after it. Example: n2 is promoted,
// acknowledges commits, and is lost before its first monitor. Without the first write, those commits would be on a
// timeline that the cluster does not know. So a promotion that cannot be recorded is refused.
func (rc *Recorder) WriteBegun(ctx context.Context, next election.Record) error {
	// Either write may fail the promotion. Without the disk, n2 would have forgotten its own promotion after a power
	// loss in which the CIB loses the write.
	var storeErr error
	err := parallel.Both(
		func() { _, storeErr = rc.storeOrWarn(ctx, seeing(next)) },
		func() error { return rc.writePromotion(ctx, next, rc.KeepsList()) })
	return errors.Join(err, storeErr)
}

// StoreUnwritten is WriteBegun without the CIB, and reports whether it has succeeded. It is for a planned promotion, in
// which the stored votes stand in for the record (election.Record.MayLeaveUnwritten): a write to the CIB would abort
// the transition while clients wait. The next Reconcile on this node writes the record to the CIB; see
// HasUnwrittenPromotion.
func (rc *Recorder) StoreUnwritten(ctx context.Context, next election.Record) bool {
	_, err := rc.Store(ctx, seeing(next))
	rc.Expire()
	return err == nil
}

// HasUnwrittenPromotion reports whether this node has stored the beginning of its own promotion, and has seen only an
// earlier record in the CIB.
func (rc *Recorder) HasUnwrittenPromotion() bool {
	seen, err := election.ParseRecord(rc.State.Get().Record)
	return err == nil && rc.Stored().Record.BeginsPromotionAfter(seen, rc.Req.Node())
}

// writeUnwritten writes what StoreUnwritten has left out. It raises admin_epoch only with a quorum. Example: n2 is cut
// off right after its promotion, and n1 and n3 continue without it. If n2 raised admin_epoch, the CIB of the minority
// could replace theirs when n2 returns.
func (rc *Recorder) writeUnwritten(ctx context.Context, next election.Record) error {
	raise := rc.KeepsList()
	if raise {
		cluster, err := rc.CRM.State(ctx)
		raise = err == nil && cluster.Quorum
	}
	return rc.writePromotion(ctx, next, raise)
}

// writePromotion writes the record of a promotion's beginning to the CIB. For a managed list it is also told to raise
// admin_epoch, so that no returning node's CIB replaces this node's CIB; restore has the example. admin_epoch comes
// first, because Pacemaker saves it only with the next change.
func (rc *Recorder) writePromotion(ctx context.Context, next election.Record, raiseAdminEpoch bool) error {
	if raiseAdminEpoch {
		if err := rc.RaiseAdminEpoch(ctx); err != nil {
			return err
		}
	}
	if err := rc.CRM.SetProperty(ctx, rc.Req.Instance, next.String()); err != nil {
		return err
	}
	// Saved at once, or the first monitor could continue from the previous record.
	rc.State.Save(func(st *State) { st.Record, st.Recorded = next.String(), rc.Host.Now() })
	return nil
}

// checkCopy returns an error unless a node's own copy of the CIB has the record.
func (rc *Recorder) checkCopy(ctx context.Context, node, record string) error {
	var there string
	var err error
	if node == rc.Req.Node() {
		there, _, err = rc.CRM.Property(ctx, rc.Req.Instance)
	} else {
		there, err = rc.CRM.PropertyAt(ctx, node, rc.Req.Instance)
	}
	if err == nil && there != record {
		err = errors.New("it has another one")
	}
	if err != nil {
		return fmt.Errorf("commits go on waiting until %s has the promotion record: %w", node, err)
	}
	return nil
}

// CheckAllCopies returns an error unless every node of the partition has stored the record, or has it in its own copy
// of the CIB. A stopped instance stores nothing unless it is probed, and reads the parameter sync from that copy.
//
// This node's own copy is always checked: after a wrong fencing, this primary's next step would write over its
// successor's record (invariant 5).
//
// A member on which only Corosync runs cannot be asked. It is left out if the others are a majority, so that it meets
// the record when it returns. Otherwise it has a quorum without them. For example, Pacemaker is stopped on n2 of two
// nodes, sync is set to prefer, and n1 continues alone and is lost. n2 would then be promoted by its older CIB.
func (rc *Recorder) CheckAllCopies(ctx context.Context, record election.Record) error {
	members, err := rc.CRM.Members(ctx)
	if err != nil {
		return err
	}
	cluster, err := rc.CRM.State(ctx)
	if err != nil {
		return err
	}
	running := slices.DeleteFunc(slices.Clone(members), func(node string) bool {
		return cluster.HasLeft(rc.Req.Instance, node)
	})
	if 2*len(running) > cluster.Members() {
		members = running
	}
	var storing []string
	if len(members) > 1 { // a primary that is left alone has nobody to ask, and its commits are waiting
		storing = rc.storingNodes(ctx, record.Version())
	}
	return parallel.Each(members, func(node string) error {
		// What a node has published says nothing once its Pacemaker has stopped.
		if node != rc.Req.Node() && slices.Contains(storing, node) && !cluster.HasLeft(rc.Req.Instance, node) {
			return nil
		}
		return rc.checkCopy(ctx, node, record.String())
	})
}

package record

import (
	"context"
	"fmt"
	"slices"
	"time"

	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/election"
	"pgsqlms/internal/sys/runner"
)

// Read returns the later of the CIB's record and this node's; nil if there is none. It writes nothing. With sync_guard,
// a record that cannot be parsed is an error. Without sync_guard, it is ignored.
func (rc *Recorder) Read(ctx context.Context) (*election.Record, error) {
	found, err := rc.read(ctx)
	return found.inForce, err
}

// ReadBriefly is Read within the time that a standby's monitor allows for a query.
func (rc *Recorder) ReadBriefly(ctx context.Context) (*election.Record, error) {
	ctx, cancel := runner.WithTimeout(ctx, timing.StandbyQueryTimeout)
	defer cancel()
	return rc.Read(ctx)
}

// Reconcile is Read, and then writes the later record over the other: to the record file, or to the CIB, which aborts a
// transition. A node calls it before it votes, stores a proposed record, streams or acts as the primary, so that it
// never goes back to an earlier record.
func (rc *Recorder) Reconcile(ctx context.Context) (*election.Record, error) {
	found, err := rc.read(ctx)
	if err == nil && !found.malformed {
		rc.reconcile(ctx, found)
	}
	return found.inForce, err
}

// ReconcileBriefly is Reconcile within the time that a standby's monitor allows for a query.
func (rc *Recorder) ReconcileBriefly(ctx context.Context) (*election.Record, error) {
	ctx, cancel := runner.WithTimeout(ctx, timing.StandbyQueryTimeout)
	defer cancel()
	return rc.Reconcile(ctx)
}

// Refresh reconciles the record, so that this node will recognize an older one later.
func (rc *Recorder) Refresh(ctx context.Context) error {
	ctx, cancel := timing.ForQuery(ctx)
	defer cancel()
	_, err := rc.Reconcile(ctx)
	return err
}

// BeforeStart handles the pre-start notification: the node that is about to start an instance may have brought an older
// record when it joined. The primary checks that; if there is no primary, every node does.
//
// Example: n2 has replaced n1. n1 returns, and its copy of the CIB wins. n2 restores the record, so that the start of
// n1 does not read that n1 is still the last primary.
func (rc *Recorder) BeforeStart(ctx context.Context) error {
	n := rc.Req.Notify
	if len(n.Promoted) > 0 && !slices.Contains(n.Promoted, rc.Req.Node()) {
		return nil
	}
	return rc.Refresh(ctx)
}

// ReconcileIfChanged returns the record for a primary's monitor, from the cache if that is recent and the CIB has not
// changed. A record that cannot be parsed gives nil, so that the primary replaces it.
//
// The cache saves a process in each monitor. It lasts for a minute at most, because the time of the CIB's file is only
// a hint.
func (rc *Recorder) ReconcileIfChanged(ctx context.Context) (*election.Record, error) {
	if rc.CIBChanged() {
		rc.State.Update(func(st *State) { st.Recorded = time.Time{} })
	}

	// An empty cache does not show that there is no record; only the CIB does. Example: the cache on n1 is empty, while
	// the record still has an earlier rule that some commits have waited for. If n1 took the record for deleted, it
	// would write a new one without that rule and without the past promotions.
	if st := rc.State.Get(); st.Record != "" && system.Within(rc.Host, st.Recorded, timing.VerifyInterval) {
		if r, err := election.ParseRecord(st.Record); err == nil {
			return &r, nil
		}
		return nil, nil
	}
	found, err := rc.read(ctx)
	switch {
	case found.malformed:
		rc.State.Update(func(st *State) { st.Record = found.text })
	case err != nil:
		return nil, err
	default:
		rc.reconcile(ctx, found)
	}
	if !found.outdated { // otherwise the next monitor checks that the record was restored
		rc.State.Update(func(st *State) { st.Recorded = rc.Host.Now() })
	}
	return found.inForce, nil
}

// CIBChanged reports whether Pacemaker has saved the CIB since the last call. It is only a hint, but starts no process.
func (rc *Recorder) CIBChanged() bool {
	saved, changed := system.CIBChanged(rc.Host, rc.State.Get().CIBWritten, 0)
	if changed {
		rc.State.Update(func(st *State) { st.CIBWritten = saved })
	}
	return changed
}

// OncePerCIB runs check when the saved CIB has stayed the same for quiet, unless check has already succeeded for that
// CIB.
func (rc *Recorder) OncePerCIB(quiet time.Duration, check func() error) error {
	saved, changed := system.CIBChanged(rc.Host, rc.State.Get().CIBChecked, quiet)
	if !changed {
		return nil
	}
	if err := check(); err != nil {
		return err
	}
	rc.State.Update(func(st *State) { st.CIBChecked = saved })
	return nil
}

// reading is the CIB's record, compared with this node's.
type reading struct {
	text      string           // in the CIB
	malformed bool             // text cannot be parsed
	present   election.Record  // text, parsed
	inForce   *election.Record // nil if text is empty or malformed
	outdated  bool             // present is older than inForce
}

// read is Read with the details that reconcile needs.
func (rc *Recorder) read(ctx context.Context) (reading, error) {
	text, _, err := rc.CRM.Property(ctx, rc.Req.Instance)
	if err != nil || text == "" {
		return reading{}, err
	}
	present, err := election.ParseRecord(text)
	if err == nil {
		r, outdated := rc.inForce(present)
		return reading{text: text, present: present, inForce: &r, outdated: outdated}, nil
	}

	// A record that cannot be parsed may be the only evidence against a promotion. Example: only n3 has confirmed the
	// last commit, and its instance is stopped. The property is damaged, and n1 is lost. If the damaged record passed
	// for none, no rule would make n2 wait for the vote of n3.
	found := reading{text: text, malformed: true}
	if !rc.Conf.SyncGuard {
		return found, nil
	}
	return found, fmt.Errorf("the promotion record cannot be read "+
		"(correct the property %s, or disable the resource and run pgsqlms adopt on the last primary): %w",
		crm.PropertyName(rc.Req.Instance), err)
}

// reconcile stores a record that is newer than any this node has seen, and replaces an older one in the CIB.
func (rc *Recorder) reconcile(ctx context.Context, found reading) {
	record := found.inForce

	// A deleted record stays deleted, and the flushed LSN goes with it. That is how an administrator restores a cluster
	// from a backup: every node then has less WAL than before, and no vote would count.
	if record == nil {
		rc.State.Update(func(st *State) { st.Record, st.Recorded, st.FlushedLSN = "", rc.Host.Now(), 0 })
		rc.StoreOrLog(ctx, election.Stored.Deleted)
		return
	}
	if found.outdated {
		rc.restore(ctx, found.present, *record)
	} else if before := rc.State.Get().Record; before != found.text {
		rc.Journal.NoteRecord(before, found.text)
		rc.State.Update(func(st *State) { st.Record, st.Recorded = found.text, rc.Host.Now() })
	}

	// A primary stores its own revisions only when it acts on them; see Write.
	isOwnRevision := record.Node == rc.Req.Node() && rc.Stored().Record.SamePromotion(record) && record.Revision != 0
	if !isOwnRevision {
		rc.StoreOrLog(ctx, seeing(*record))
	}
}

// inForce returns the record that is valid, and whether the one in the CIB is outdated.
func (rc *Recorder) inForce(present election.Record) (election.Record, bool) {
	seen := rc.Stored()
	last, err := election.ParseRecord(rc.State.Get().Record)
	if err == nil && !last.Version().Before(seen.Record.Version()) {
		seen.Record = &last // it is a proposal, or the disk has failed
	}

	// Example: n2 replaces n1. n1 returns, and its older CIB wins. By that record the vote of n1 would settle an
	// election without the commits of n2.
	record, outdated := seen.InForce(present)
	if own := seen.Record; rc.hasOutdatedRules(own, &present) {
		record, outdated = *own, true
	}
	return record, outdated
}

// restore replaces present, an older record in the CIB, by later. It restores no other setting, and the warning says
// so.
//
// Example: n1 is cut off, and changes its CIB when it elects itself DC, perhaps more often than n2 and n3 change
// theirs. When n1 rejoins, the CIB with the higher version replaces the others (seen on Pacemaker 2.1.5; the version is
// admin_epoch.epoch.num_updates). The record in the CIB is also older after StoreUnwritten.
func (rc *Recorder) restore(ctx context.Context, present, later election.Record) {
	if rc.HasUnwrittenPromotion() {
		if err := rc.writeUnwritten(ctx, later); err != nil {
			rc.Log.Warnf("the CIB does not show this node's promotion yet: %v", err)
		}
		return
	}
	rc.Log.Warnf("the CIB has an older promotion record (%s) than this node has seen, "+
		"as after the return of a node that was cut off: it is restored to %s; "+
		"check whether other settings were put back, too", present, later)
	rc.State.Update(func(st *State) { st.Record = later.String() })
	if err := rc.CRM.SetProperty(ctx, rc.Req.Instance, later.String()); err != nil {
		rc.Log.Warnf("the promotion record cannot be restored: %v", err)
	}
}

// hasOutdatedRules reports whether the rules in the CIB differ from the rules that this primary has written since the
// same promotion. No other node changes them, so they come from an older CIB. Unlike a standby, the primary can tell
// that even if the revisions are equal.
func (rc *Recorder) hasOutdatedRules(known, present *election.Record) bool {
	isOwnPromotion := known.SamePromotion(present) && rc.Req.IsPromoted() && known.Node == rc.Req.Node()
	if !isOwnPromotion || present.Revision > known.Revision {
		return false
	}
	return known.WithoutPast().String() != present.WithoutPast().String()
}

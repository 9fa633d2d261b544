package record

import (
	"context"
	"fmt"
	"slices"
	"time"

	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/command"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/election"
)

// Read returns the later of the CIB's record and this node's; nil if there is none. It writes nothing. With sync_guard, a record that
// cannot be parsed is an error, because it may be the only evidence against a promotion. Without, it is ignored.
func (rk *Keeper) Read(ctx context.Context) (*election.Record, error) {
	found, err := rk.read(ctx)
	return found.inForce, err
}

// ReadBriefly is Read within the time that a standby's monitor allows for a query.
func (rk *Keeper) ReadBriefly(ctx context.Context) (*election.Record, error) {
	ctx, cancel := command.WithTimeout(ctx, timing.StandbyQueryTimeout)
	defer cancel()
	return rk.Read(ctx)
}

// Reconcile is Read, and then writes the later record over the other: to the record file, or to the CIB, which aborts a transition.
// A node calls it before it votes, confirms, streams or acts as the primary, so that it never goes back to an earlier record.
func (rk *Keeper) Reconcile(ctx context.Context) (*election.Record, error) {
	found, err := rk.read(ctx)
	if err == nil && !found.malformed {
		rk.reconcile(ctx, found)
	}
	return found.inForce, err
}

// ReconcileBriefly is Reconcile within the time that a standby's monitor allows for a query.
func (rk *Keeper) ReconcileBriefly(ctx context.Context) (*election.Record, error) {
	ctx, cancel := command.WithTimeout(ctx, timing.StandbyQueryTimeout)
	defer cancel()
	return rk.Reconcile(ctx)
}

// Refresh reconciles the record, so that this node will recognize an older one later.
func (rk *Keeper) Refresh(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, timing.AttrdTimeout)
	defer cancel()
	_, err := rk.Reconcile(ctx)
	return err
}

// BeforeStart handles the pre-start notification: the node that is about to start an instance may have brought an older record
// when it joined. The primary checks that; if there is none, every node does.
func (rk *Keeper) BeforeStart(ctx context.Context) error {
	n := rk.Req.Notify
	if len(n.Promoted) > 0 && !slices.Contains(n.Promoted, rk.Req.Node()) {
		return nil
	}
	return rk.Refresh(ctx)
}

// ReconcileIfChanged returns the record for a primary's monitor, from the cache if that is recent and the CIB has not changed.
// A record that cannot be parsed gives nil, so that the primary replaces it.
func (rk *Keeper) ReconcileIfChanged(ctx context.Context) (*election.Record, error) {
	if rk.CIBChanged() {
		rk.State.Update(func(st *State) { st.Recorded = time.Time{} })
	}
	// Only the CIB can show that there is no record: the primary then writes one without the earlier rules.
	if st := rk.State.Get(); st.Record != "" && system.Within(rk.Host, st.Recorded, timing.VerifyInterval) {
		if r, err := election.ParseRecord(st.Record); err == nil {
			return &r, nil
		}
		return nil, nil
	}
	found, err := rk.read(ctx)
	switch {
	case found.malformed:
		rk.State.Update(func(st *State) { st.Record = found.text })
	case err != nil:
		return nil, err
	default:
		rk.reconcile(ctx, found)
	}
	rk.State.Update(func(st *State) { st.Recorded = rk.Host.Now() })
	return found.inForce, nil
}

// CIBChanged reports whether Pacemaker has saved the CIB since the last call. It is only a hint, but starts no process.
func (rk *Keeper) CIBChanged() bool {
	saved, changed := system.CIBChanged(rk.Host, rk.State.Get().CIBWritten, 0)
	if changed {
		rk.State.Update(func(st *State) { st.CIBWritten = saved })
	}
	return changed
}

// OncePerCIB runs check when the saved CIB has stayed the same for quiet, unless check has already succeeded for that CIB.
func (rk *Keeper) OncePerCIB(quiet time.Duration, check func() error) error {
	saved, changed := system.CIBChanged(rk.Host, rk.State.Get().CIBChecked, quiet)
	if !changed {
		return nil
	}
	if err := check(); err != nil {
		return err
	}
	rk.State.Update(func(st *State) { st.CIBChecked = saved })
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
func (rk *Keeper) read(ctx context.Context) (reading, error) {
	text, _, err := rk.CRM.Property(ctx, rk.Req.Instance)
	if err != nil || text == "" {
		return reading{}, err
	}
	present, err := election.ParseRecord(text)
	if err == nil {
		r, outdated := rk.inForce(present)
		return reading{text: text, present: present, inForce: &r, outdated: outdated}, nil
	}
	found := reading{text: text, malformed: true}
	if !rk.Conf.SyncGuard {
		return found, nil
	}
	return found, fmt.Errorf("the promotion record cannot be read "+
		"(correct the property %s, or disable the resource and run pgsqlms adopt on the last primary): %w",
		crm.PropertyName(rk.Req.Instance), err)
}

// reconcile stores a record that is newer than any this node has seen, and replaces an older one. A deleted record stays deleted.
func (rk *Keeper) reconcile(ctx context.Context, found reading) {
	r := found.inForce
	if r == nil {
		rk.State.Update(func(st *State) { st.Record, st.Recorded, st.FlushedLSN = "", rk.Host.Now(), 0 })
		rk.StoreOrLog(ctx, election.Stored.Deleted)
		return
	}
	if found.outdated {
		rk.restore(ctx, found.present, *r)
	} else if before := rk.State.Get().Record; before != found.text {
		rk.Journal.NoteRecord(before, found.text)
		rk.State.Update(func(st *State) { st.Record, st.Recorded = found.text, rk.Host.Now() })
	}
	// A primary stores its own revisions only when it acts on them.
	if r.Node != rk.Req.Node() || !rk.Stored().Record.SamePromotion(r) || r.Revision == 0 {
		rk.StoreOrLog(ctx, seeing(*r))
	}
}

// inForce returns the record that is valid, and whether the one in the CIB is outdated.
func (rk *Keeper) inForce(present election.Record) (election.Record, bool) {
	seen := rk.Stored()
	if last, err := election.ParseRecord(rk.State.Get().Record); err == nil && !last.Version().Before(seen.Record.Version()) {
		seen.Record = &last // an older agent has read it, or the disk has failed
	}
	r, outdated := seen.InForce(present)
	if own := seen.Record; rk.hasOutdatedRules(own, &present) {
		r, outdated = *own, true
	}
	return r, outdated
}

// restore replaces an older record in the CIB. A node that is cut off changes its CIB when it elects itself DC, perhaps more
// often than the nodes that continue without it. When it rejoins, the CIB with the higher version replaces the others (seen on
// Pacemaker 2.1.5; the version is admin_epoch.epoch.num_updates). The record is also older after StoreUnwritten.
//
// A streaming standby leaves rules without a revision alone: they may be the latest ones of a primary with an older agent.
func (rk *Keeper) restore(ctx context.Context, present, r election.Record) {
	if present.Serial == r.Serial && present.Revision == 0 && rk.Req.Recurring() && !rk.Req.RolePromoted() && !rk.NotStreaming() {
		return
	}
	if rk.HasUnwrittenPromotion() {
		if err := rk.writeUnwritten(ctx, r); err != nil {
			rk.Log.Warnf("the CIB does not show this node's promotion yet: %v", err)
		}
		return
	}
	rk.Log.Warnf("the CIB has an older promotion record (%s) than this node has seen, "+
		"as after the return of a node that was cut off: it is restored to %s; check whether other settings were put back, too",
		present, r)
	rk.State.Update(func(st *State) { st.Record = r.String() })
	if err := rk.CRM.SetProperty(ctx, rk.Req.Instance, r.String()); err != nil {
		rk.Log.Warnf("the promotion record cannot be restored: %v", err)
	}
}

// hasOutdatedRules reports whether the rules in the CIB differ from those that this primary has written since the same promotion.
// No other node writes them, so they come from an older CIB.
func (rk *Keeper) hasOutdatedRules(known, present *election.Record) bool {
	return known.SamePromotion(present) && rk.Req.IsPromoted() && known.Node == rk.Req.Node() && present.Revision <= known.Revision &&
		known.WithoutPast().String() != present.WithoutPast().String()
}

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
	"pgsqlms/internal/shell"
)

// Reconcile compares the CIB's record with this node's, writes the later one over the other, and returns it; nil if there is none. So
// it may write the record file, the CIB and admin_epoch. Stored only reads. With sync_guard, a record that cannot be parsed is an
// error, because it may be the only evidence against a promotion.
func (rk *Keeper) Reconcile(ctx context.Context) (*election.Record, error) {
	text, _, err := rk.CRM.Property(ctx, rk.Req.Instance)
	if err != nil {
		return nil, err
	}
	r, err := rk.reconcileWith(ctx, text)
	if err != nil && rk.Conf.SyncGuard {
		return nil, fmt.Errorf("the promotion record cannot be read "+
			"(correct it, or delete it with crm_attribute --type crm_config --name %s --delete): %w",
			shell.Word(crm.PropertyName(rk.Req.Instance)), err)
	}
	return r, nil // without sync_guard, a record that cannot be parsed is ignored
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
	if system.Within(rk.Host, rk.State.Get().Recorded, timing.VerifyInterval) {
		if r, err := election.ParseRecord(rk.State.Get().Record); err == nil {
			return &r, nil
		}
		return nil, nil
	}
	text, _, err := rk.CRM.Property(ctx, rk.Req.Instance)
	if err != nil {
		return nil, err
	}
	r, err := rk.reconcileWith(ctx, text)
	rk.State.Update(func(st *State) {
		if st.Recorded = rk.Host.Now(); err != nil {
			st.Record = text
		}
	})
	return r, nil
}

// CIBChanged reports whether Pacemaker has saved the CIB since the last call. It is only a hint, but starts no process.
func (rk *Keeper) CIBChanged() (changed bool) {
	if saved, err := rk.Host.CIBSaved(); err == nil {
		rk.State.Update(func(st *State) { changed, st.CIBWritten = !st.CIBWritten.Equal(saved), saved })
	}
	return changed
}

// OncePerCIB runs check when the saved CIB has stayed the same for quiet, unless check has already succeeded for that CIB.
func (rk *Keeper) OncePerCIB(quiet time.Duration, check func() error) error {
	saved, err := rk.Host.CIBSaved()
	if err != nil || saved.Equal(rk.State.Get().CIBChecked) || system.Within(rk.Host, saved, quiet) {
		return nil //nolint:nilerr // without that file no change can be seen
	}
	if err := check(); err != nil {
		return err
	}
	rk.State.Update(func(st *State) { st.CIBChecked = saved })
	return nil
}

// reconcileWith returns the record that is valid, given the text in the CIB. It stores a record that is newer than any this node has
// seen, and replaces an older one. A deleted record stays deleted.
func (rk *Keeper) reconcileWith(ctx context.Context, text string) (*election.Record, error) {
	if text == "" {
		rk.State.Update(func(st *State) { st.Record, st.Recorded, st.Held = "", rk.Host.Now(), 0 })
		rk.StoreOrLog(ctx, election.Stored.Deleted)
		return nil, nil
	}
	present, err := election.ParseRecord(text)
	if err != nil {
		return nil, err
	}
	r, outdated := rk.inForce(present)
	if outdated {
		rk.restore(ctx, present, r)
	} else if before := rk.State.Get().Record; before != text {
		rk.Journal.NoteRecord(before, text)
		rk.State.Update(func(st *State) { st.Record, st.Recorded = text, rk.Host.Now() })
	}
	// A primary stores its own revisions only when it acts on them.
	if r.Node != rk.Req.Node() || !rk.Stored().Record.SamePromotion(&r) || r.Revision == 0 {
		rk.StoreOrLog(ctx, seeing(r))
	}
	return &r, nil
}

// inForce returns the record that is valid, and whether the one in the CIB is outdated. It writes nothing.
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
// Pacemaker 2.1.5; the version is admin_epoch.epoch.num_updates). The record is also older after StoreBegun.
//
// A streaming standby leaves rules without a revision alone: they may be the latest ones of a primary with an older agent.
func (rk *Keeper) restore(ctx context.Context, present, r election.Record) {
	if present.Serial == r.Serial && present.Revision == 0 && rk.Req.Recurring() && !rk.Req.RolePromoted() && !rk.NotStreaming() {
		return
	}
	if rk.HasUnwrittenPromotion() {
		if err := rk.writeStoredPromotion(ctx, r); err != nil {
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

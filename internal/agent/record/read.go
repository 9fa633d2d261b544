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
	"pgsqlms/internal/shell"
)

// The record says which timeline is the cluster's own, who began it, and which standbys'
// acknowledgements count. The CIB carries it, and each node stores it on its own disk. A promotion
// is noted in it before it begins, and the monitor of the primary that Pacemaker has promoted keeps
// it up to date.

// Read reads it; nil when there is none. One that cannot be read is an error while the
// guard is on, since it may be all that speaks against a promotion.
func (rec *Keeper) Read(ctx context.Context) (*election.Record, error) {
	text, _, err := rec.crm.Property(ctx, rec.req.Instance)
	if err != nil {
		return nil, err
	}
	r, err := rec.inForce(ctx, text)
	if err != nil && rec.conf.SyncGuard {
		return nil, fmt.Errorf("the cluster's record of its timelines cannot be read (correct it, or delete it with crm_attribute --type crm_config --name %s --delete): %w",
			shell.Word(crm.PropertyName(rec.req.Instance)), err)
	}
	return r, nil // without the guard one that cannot be read counts for nothing
}

// ReadBriefly reads the cluster's record within what a monitor asks of the cluster.
func (rec *Keeper) ReadBriefly(ctx context.Context) (*election.Record, error) {
	ctx, cancel := context.WithTimeout(ctx, timing.StandbyQueryTimeout)
	defer cancel()
	return rec.Read(ctx)
}

// Refresh has this node know the record as it is, to notice an older one later.
func (rec *Keeper) Refresh(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, timing.AttrdTimeout)
	defer cancel()
	_, err := rec.Read(ctx)
	return err
}

// BeforeStart looks whether the node that is about to start an instance has brought an
// older record along, when it joined. Without a primary everybody looks.
func (rec *Keeper) BeforeStart(ctx context.Context) error {
	n := rec.req.Notify
	if len(n.Promoted) > 0 && !slices.Contains(n.Promoted, rec.req.Node()) {
		return nil
	}
	return rec.Refresh(ctx)
}

// ReadIfChanged is the record as it stands, or as it stood when it was last looked at and the CIB has not changed since. What
// cannot be read is replaced: this primary is the one to say what is so.
func (rec *Keeper) ReadIfChanged(ctx context.Context) (*election.Record, error) {
	if rec.CIBChanged() {
		rec.state.Update(func(m *State) { m.Recorded = time.Time{} })
	}
	if system.Within(rec.host, rec.state.Get().Recorded, timing.VerifyInterval) {
		if r, err := election.ParseRecord(rec.state.Get().Record); err == nil {
			return &r, nil
		}
		return nil, nil
	}
	text, _, err := rec.crm.Property(ctx, rec.req.Instance)
	if err != nil {
		return nil, err
	}
	r, err := rec.inForce(ctx, text)
	rec.state.Update(func(m *State) {
		if m.Recorded = rec.host.Now(); err != nil {
			m.Record = text
		}
	})
	return r, nil
}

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

// inForce is the record to go by, given the CIB's text. A newer one than this node has seen is
// stored, and an older one replaced. A record that was deleted stays so.
func (rec *Keeper) inForce(ctx context.Context, text string) (*election.Record, error) {
	if text == "" {
		rec.state.Update(func(m *State) { m.Record, m.Recorded = "", rec.host.Now() })
		rec.StoreOrLog(ctx, election.Stored.Deleted)
		return nil, nil
	}
	present, err := election.ParseRecord(text)
	if err != nil {
		return nil, err
	}
	seen := rec.Stored()
	if last, err := election.ParseRecord(rec.state.Get().Record); err == nil && !last.Version().Before(seen.Record.Version()) {
		seen.Record = &last // an older agent has seen it, or the disk has failed
	}
	r, outdated := seen.InForce(present)
	if own := seen.Record; rec.wroteRules(own, &present) {
		r, outdated = *own, true
	}
	if outdated {
		rec.restore(ctx, present, r)
	} else if before := rec.state.Get().Record; before != text {
		rec.journal.NoteRecord(before, text)
		rec.state.Update(func(m *State) { m.Record, m.Recorded = text, rec.host.Now() })
	}
	if r.Node != rec.req.Node() || !rec.Stored().Record.SamePromotion(&r) || r.Revision == 0 { // a primary stores its own revisions when it acts on them
		rec.StoreOrLog(ctx, seeing(r))
	}
	return &r, nil
}

// restore replaces an older record in the CIB. A node that was cut off changes its CIB when it
// elects itself coordinator, perhaps more often than those do that go on without it; when it
// joins them again the CIB that was changed more often becomes everybody's (seen on Pacemaker
// 2.1.5; the version is admin_epoch.epoch.num_updates).
//
// A standby that streams leaves rules without a revision alone: they may be the latest ones of
// a primary with an older agent.
func (rec *Keeper) restore(ctx context.Context, present, r election.Record) {
	if present.Serial == r.Serial && present.Revision == 0 && rec.req.Recurring() && !rec.req.RolePromoted() && !rec.notStreaming() {
		return
	}
	rec.log.Warnf("the CIB has an older record of the cluster's timelines (%s) than this node has seen, as after the return of a node that was cut off: it is restored to %s; look whether other settings were put back, too", present, r)
	rec.state.Update(func(m *State) { m.Record = r.String() })
	if err := rec.crm.SetProperty(ctx, rec.req.Instance, r.String()); err != nil {
		rec.log.Warnf("the record of the cluster's timelines cannot be restored: %v", err)
	}
}

// wroteRules says whether the record in the CIB has other rules than this primary has written
// in the reign that it names. Nobody else writes them, so they are of an older CIB.
func (rec *Keeper) wroteRules(known, present *election.Record) bool {
	return known.SamePromotion(present) && rec.req.IsPromoted() && known.Node == rec.req.Node() && present.Revision <= known.Revision &&
		known.WithoutPast().String() != present.WithoutPast().String()
}

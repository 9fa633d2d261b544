package record

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"pgsqlms/internal/agent/parallel"
	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/election"
	"pgsqlms/internal/failpoint"
	"pgsqlms/internal/shell"
	"pgsqlms/internal/wal"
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

// StoreOrLog does not fail the reading of the record: whatever relies on the disk stores again.
func (rec *Keeper) StoreOrLog(ctx context.Context, change func(election.Stored) election.Stored) {
	if _, err := rec.Store(ctx, change); err != nil {
		rec.log.Infof("%v", err)
	}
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

// newer says whether a record supersedes another, both in writing.
func newer(one, other string) bool {
	r, err := election.ParseRecord(one)
	if err != nil {
		return false
	}
	o, err := election.ParseRecord(other)
	return err == nil && r.Supersedes(&o)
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

// Refresh has this node know the record as it is, to notice an older one later.
func (rec *Keeper) Refresh(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, timing.AttrdTimeout)
	defer cancel()
	_, err := rec.Read(ctx)
	return err
}

// Write makes wanted the cluster's, in the place of present, and gives it its version. This node has it on its disk first,
// unless it only proposes a looser rule: one that never comes into force is not to outlast the node.
func (rec *Keeper) Write(ctx context.Context, present, wanted *election.Record, proposes bool) error {
	failpoint.Hit("monitor-record")
	m := rec.state.Get()
	if present == nil {
		if last := rec.lastSerial(ctx); last > 0 { // a node that is away may have seen more
			wanted.Serial = max(last+1, wanted.InTerm(rec.TermByClock()).Serial)
		}
	}
	if present.Version().Serial == wanted.Serial || rec.KeepsList() {
		wanted.Revision++
	}
	rec.cause.AddTo(wanted, rec.server.PromotedAt())
	if !proposes || !rec.Stored().Record.SamePromotion(wanted) {
		if _, err := rec.storeOrWarn(ctx, seeing(*wanted)); err != nil {
			return err
		}
	}
	rec.journal.NoteRecord(m.Record, wanted.String())
	rec.log.Infof("the cluster's record of its timelines is now: %s", wanted)
	// Remembered first: of a write that was given up nobody knows whether it was done, and
	// what is remembered is what restore takes for the later one.
	rec.state.Save(func(m *State) { m.Record, m.Recorded, m.RuleHeldAt = wanted.String(), time.Time{}, 0 })
	if err := rec.crm.SetProperty(ctx, rec.req.Instance, wanted.String()); err != nil {
		return err
	}
	rec.state.Update(func(m *State) { m.Recorded = rec.host.Now() })
	return nil
}

// lastSerial is the highest serial that a node has stored of a record that was deleted, or cannot be read.
func (rec *Keeper) lastSerial(ctx context.Context) uint64 {
	last := rec.Stored().LastSerial
	known, _ := rec.Published(ctx) // this node's own is the latest one as a rule
	for _, k := range known {
		last = max(last, k.Version.Serial)
	}
	return last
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

// WriteBegun writes the record of a promotion that is about to begin, to the disk and to the CIB. Where the agent keeps the list, the
// CIB is made to outrank any that a node may bring back. That comes first: Pacemaker saves it with the next change only.
func (rec *Keeper) WriteBegun(ctx context.Context, next election.Record) error {
	var unstored error
	err := parallel.Beside(
		func() { _, unstored = rec.storeOrWarn(ctx, seeing(next)) },
		func() error {
			if rec.KeepsList() {
				if err := rec.crm.RaiseAdminEpoch(ctx); err != nil {
					return err
				}
			}
			return rec.crm.SetProperty(ctx, rec.req.Instance, next.String())
		})
	if err == nil { // else the first monitor may go on from the record before
		rec.state.Save(func(m *State) { m.Record, m.Recorded = next.String(), rec.host.Now() })
	}
	return errors.Join(err, unstored)
}

// State is what monitors remember of the record, so that they need not ask each time.
type State struct {
	// The cluster's durable record as last seen or written, and when.
	Record   string    `json:"record,omitempty"`
	Recorded time.Time `json:"recorded,omitzero"`

	// A place in the WAL that was reached after the rule in the record had come into
	// force; zero while none is known.
	RuleHeldAt wal.LSN `json:"since,omitempty"`

	CIBWritten time.Time `json:"cibWritten,omitzero"` // the time of the CIB's file when the record was last read
	CIBChecked time.Time `json:"cibChecked,omitzero"` // and when OncePerCIB's check last succeeded

	// What the attribute was last known to say, and when; of a standby also the timeline that it received then.
	StoredPublished   string       `json:"told,omitempty"`
	StoredPublishedAt time.Time    `json:"toldAt,omitzero"`
	ConfirmedTimeline wal.Timeline `json:"toldOn,omitempty"`

	Unstored string `json:"unstored,omitempty"` // why the last write to the disk has failed

	OutsideSeen int `json:"outsideSeen,omitempty"` // monitors in a row that found a primary outside the cluster
}

func (s State) KeptByPromotion() State {
	return State{Record: s.Record, Recorded: s.Recorded}
}

// WithLaterRecord returns s with the record of the state file, if that is later than this process's own.
func (s State) WithLaterRecord(onDisk, own State) State {
	if onDisk.Record != "" && (own.Record == "" || newer(onDisk.Record, own.Record)) {
		s.Record, s.Recorded = onDisk.Record, onDisk.Recorded
	}
	return s
}

// LastSeen returns what this node last knew of the record, without asking the cluster.
func (rec *Keeper) LastSeen() State { return rec.state.Get() }

// SetRuleHeldAt records an LSN that was reached while the record's rule was in force; zero for none.
func (rec *Keeper) SetRuleHeldAt(at wal.LSN) {
	rec.state.Update(func(m *State) { m.RuleHeldAt = at })
}

// Expire makes the primary's next monitor read the record from the CIB.
func (rec *Keeper) Expire() {
	rec.state.Update(func(m *State) { m.Recorded = time.Time{} })
}

// ExpireCIB makes the standby's next monitor take the CIB for changed.
func (rec *Keeper) ExpireCIB() {
	rec.state.Update(func(m *State) { m.CIBWritten = time.Time{} })
}

// RepublishStored makes the next monitor publish again what this node has stored.
func (rec *Keeper) RepublishStored() { rec.state.Update(func(m *State) { m.StoredPublished = "" }) }

// TermByClock is later than any that votes have begun, and than one which was taken from the clock a minute ago.
func (rec *Keeper) TermByClock() election.Term {
	return election.Term(rec.host.Now().Unix() / 60)
}

// ReadBriefly reads the cluster's record within what a monitor asks of the cluster.
func (rec *Keeper) ReadBriefly(ctx context.Context) (*election.Record, error) {
	ctx, cancel := context.WithTimeout(ctx, timing.StandbyQueryTimeout)
	defer cancel()
	return rec.Read(ctx)
}

// ErrSuperseded keeps a replaced primary from writing the record.
var ErrSuperseded = errors.New("the cluster's record names a later primary")

package record

import (
	"math"
	"slices"
	"time"

	"pgsqlms/internal/election"
	"pgsqlms/internal/wal"
)

// State caches the record and the attribute between actions, so that monitors need not ask the cluster each time.
type State struct {
	// The record as last read or written, and when. A zero time means that it has to be read again.
	Record   string    `json:"record,omitempty"`
	Recorded time.Time `json:"recorded,omitzero"`

	// RuleInForceAt is an LSN that was reached after the record's rule had come into force, or zero. Every Write resets it.
	RuleInForceAt wal.LSN `json:"since,omitempty"`

	CIBWritten time.Time `json:"cibWritten,omitzero"` // the modification time of the CIB file when the record was last read
	CIBChecked time.Time `json:"cibChecked,omitzero"` // the same when the check of OncePerCIB last succeeded

	// The last known value of the attribute, and its time. On a standby, also the timeline that it was receiving then.
	StoredPublished   string       `json:"told,omitempty"`
	StoredPublishedAt time.Time    `json:"toldAt,omitzero"`
	ConfirmedTimeline wal.Timeline `json:"toldOn,omitempty"`

	// The serial of the record with which this node's promotion began, until the primary has written the next one.
	BegunSerial uint64 `json:"begunSerial,omitempty"`

	Unstored string `json:"unstored,omitempty"` // why the last write of the record file failed

	// MayBeUnstored is set after the loss of the state file: no failure of that write is known, and none is ruled out.
	MayBeUnstored bool `json:"maybeUnstored,omitempty"`

	OutsideSeen int `json:"outsideSeen,omitempty"` // consecutive monitors that found a primary outside the cluster

	SystemUnreadAt time.Time `json:"systemUnread,omitzero"` // when a primary could not read its system identifier for the record

	// How much WAL this node has held by the last monitor, and when that was last written to the record file.
	FlushedLSN         wal.LSN   `json:"walHeld,omitempty"`
	FlushedLSNStoredAt time.Time `json:"walHeldStored,omitzero"`
}

// BegunSerialUnknown is the value of State.BegunSerial after the loss of the state file. To an older agent, no record
// is later than that.
const BegunSerialUnknown = math.MaxUint64

// BegunSerial returns the serial with which this node's promotion began. If that is not known, the promotion counts as
// earlier than r only if the last election has given it up. A primary that PAF has promoted has no state file either.
func (rk *Keeper) BegunSerial(r *election.Record) uint64 {
	begun := rk.State.Get().BegunSerial
	isOwn := func(g election.GivenUp) bool { return g.Node == rk.Req.Node() }
	if begun == BegunSerialUnknown && r != nil && len(r.Past) > 0 && slices.ContainsFunc(r.Past[0].GivenUp, isOwn) {
		return r.Serial - 1
	}
	return begun
}

// KeptByStart returns the part of the state that survives a start, a stop or a change of role.
func (s State) KeptByStart() State {
	return State{FlushedLSN: s.FlushedLSN, FlushedLSNStoredAt: s.FlushedLSNStoredAt}
}

// KeptByPromotion returns the part of the state that is still valid after a promotion.
func (s State) KeptByPromotion() State {
	kept := s.KeptByStart()
	kept.Record, kept.Recorded, kept.BegunSerial = s.Record, s.Recorded, s.BegunSerial
	return kept
}

// WithLaterRecord returns s with the record in the state file, if that is later than the one this process has. If this process
// has found the record deleted, only one that another process has written since counts as later.
func (s State) WithLaterRecord(before, onDisk, own State) State {
	if own.Record == "" && onDisk.Record != before.Record || supersedes(onDisk.Record, own.Record) {
		s.Record, s.Recorded = onDisk.Record, onDisk.Recorded
	}
	return s
}

// supersedes reports whether one record supersedes another. Both are given as text.
func supersedes(one, other string) bool {
	r, err := election.ParseRecord(one)
	if err != nil {
		return false
	}
	o, err := election.ParseRecord(other)
	return err == nil && r.Supersedes(&o)
}

// LastSeen returns what this node last knew of the record, without asking the cluster.
func (rk *Keeper) LastSeen() State { return rk.State.Get() }

// SetRuleInForceAt notes an LSN that was reached while the record's rule was in force. Zero means that none is known.
func (rk *Keeper) SetRuleInForceAt(at wal.LSN) {
	rk.State.Update(func(st *State) { st.RuleInForceAt = at })
}

// Expire makes the primary's next monitor read the record from the CIB.
func (rk *Keeper) Expire() {
	rk.State.Update(func(st *State) { st.Recorded = time.Time{} })
}

// ExpireCIB makes the next call of CIBChanged report a change.
func (rk *Keeper) ExpireCIB() {
	rk.State.Update(func(st *State) { st.CIBWritten = time.Time{} })
}

// RepublishStored makes the next monitor publish again what this node has stored.
func (rk *Keeper) RepublishStored() { rk.State.Update(func(st *State) { st.StoredPublished = "" }) }

package record

import (
	"time"

	"pgsqlms/internal/election"
	"pgsqlms/internal/pg/wal"
)

// State caches the record and the attribute between actions, so that monitors need not ask the cluster each time.
type State struct {
	// The record as last read or written, and when. A zero time means that it has to be read again.
	Record   string    `json:"record,omitempty"`
	Recorded time.Time `json:"recorded,omitzero"`

	// RuleInForceAt is an LSN that was reached after the record's rule had come into force, or zero. Every Write resets
	// it.
	RuleInForceAt wal.LSN `json:"since,omitempty"`

	// The modification time of the CIB file when the record was last read, and when the check of OncePerCIB last
	// succeeded.
	CIBWritten time.Time `json:"cibWritten,omitzero"`
	CIBChecked time.Time `json:"cibChecked,omitzero"`

	// The last known value of the attribute, and its time. On a standby, also the timeline that it was receiving then.
	StoredPublished   string       `json:"told,omitempty"`
	StoredPublishedAt time.Time    `json:"toldAt,omitzero"`
	CheckedTimeline   wal.Timeline `json:"toldOn,omitempty"`

	// The serial of the record with which this node's promotion began, until the primary has written the next one.
	BegunSerial uint64 `json:"begunSerial,omitempty"`

	Unstored string `json:"unstored,omitempty"` // why the last write of the record file failed

	// MayBeUnstored is set after the loss of the state file: no failure of that write is known, and none is ruled out.
	MayBeUnstored bool `json:"maybeUnstored,omitempty"`

	ForeignSeen int `json:"outsideSeen,omitempty"` // consecutive monitors that found a foreign primary

	// CommitRaisedAt is an LSN that was reached after synchronous_commit was raised again, or zero. CommitReadAt is
	// when that setting was last read from the files.
	CommitRaisedAt wal.LSN   `json:"commitRaised,omitempty"`
	CommitReadAt   time.Time `json:"commitRead,omitzero"`

	// When a primary could not read its system identifier for the record.
	SystemUnreadAt time.Time `json:"systemUnread,omitzero"`

	// How far the last monitor has found this node's WAL flushed, and when that was last written to the record file.
	FlushedLSN         wal.LSN   `json:"walHeld,omitempty"`
	FlushedLSNStoredAt time.Time `json:"walHeldStored,omitzero"`
}

// BegunSerial returns the serial with which this node's promotion began, or zero if that is not known.
func (rc *Recorder) BegunSerial() uint64 { return rc.State.Get().BegunSerial }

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

// WithLaterRecord returns s with the record in the state file, if that is later than the record of this process. before
// is the state that this process has read at first, onDisk what the file has now, and own what this process has made of
// before.
//
// Processes of one node may overlap. Example: a background process on n2 reads serial 17, and an action then saves
// serial 18. When the background process saves its state, it must not put serial 17 back.
func (s State) WithLaterRecord(before, onDisk, own State) State {
	// If this process has found the record deleted, only a record that another process has written since is later.
	writtenSinceDeletion := own.Record == "" && onDisk.Record != before.Record
	if writtenSinceDeletion || supersedes(onDisk.Record, own.Record) {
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
func (rc *Recorder) LastSeen() State { return rc.State.Get() }

// SetRuleInForceAt notes an LSN that was reached while the record's rule was in force. Zero means that none is known.
func (rc *Recorder) SetRuleInForceAt(at wal.LSN) {
	rc.State.Update(func(st *State) { st.RuleInForceAt = at })
}

// Expire makes the primary's next monitor read the record from the CIB.
func (rc *Recorder) Expire() {
	rc.State.Update(func(st *State) { st.Recorded = time.Time{} })
}

// ExpireCIB makes the next call of CIBChanged report a change.
func (rc *Recorder) ExpireCIB() {
	rc.State.Update(func(st *State) { st.CIBWritten = time.Time{} })
}

// RepublishStored makes the next monitor publish again what this node has stored.
func (rc *Recorder) RepublishStored() { rc.State.Update(func(st *State) { st.StoredPublished = "" }) }

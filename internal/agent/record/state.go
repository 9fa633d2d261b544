package record

import (
	"time"

	"pgsqlms/internal/election"
	"pgsqlms/internal/wal"
)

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

// newer says whether a record supersedes another, both in writing.
func newer(one, other string) bool {
	r, err := election.ParseRecord(one)
	if err != nil {
		return false
	}
	o, err := election.ParseRecord(other)
	return err == nil && r.Supersedes(&o)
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

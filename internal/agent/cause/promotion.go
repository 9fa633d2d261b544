package cause

import (
	"slices"
	"time"

	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/election"
	"pgsqlms/internal/past"
)

// maxAge is how long before a promotion its cause can have been found. If fencing fails, Pacemaker begins a new transition,
// and the cause is looked for again.
const maxAge = 15 * time.Minute

// OldPrimary returns the primary that a promotion replaces. The transition does not name it if fencing succeeded only at a later
// attempt, or if a switchover's demotion failed: Pacemaker has then begun a new transition. The saved finding still has it.
func (f *Finder) OldPrimary(t election.Transition, record *election.Record) string {
	found := f.readFinding()
	recent := system.Within(f.host, found.FoundAt, maxAge) && found.FoundAt.After(past.TenureBegan(record))
	resumed := slices.Contains([]election.Cause{election.CauseFenced, election.CauseMoved, election.CauseSwitched}, found.Cause)
	if t.OldPrimary == "" && record != nil && found.From == record.Node && resumed && recent {
		return found.From
	}
	return t.OldPrimary
}

// AddTo adds the cause and the time of the last promotion to the new primary's record.
func (f *Finder) AddTo(r *election.Record, promoted time.Time) {
	if promoted.IsZero() || len(r.Past) == 0 || r.Past[0].Cause != "" {
		return
	}
	from := r.Past[0].From
	found := f.readFinding()
	before := past.TenureBegan(&election.Record{Past: r.Past[1:]})
	switch age := promoted.Sub(found.FoundAt); {
	case from == "":
		found = finding{Cause: election.CauseNoPrimary}
	case found.From != from || age < 0 || age > maxAge || found.FoundAt.Before(before): // from another promotion
		found = finding{}
	}
	r.SetCause(found.Cause, found.Subject, promoted.Unix())
}

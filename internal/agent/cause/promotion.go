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

// lasting are the causes that still explain a promotion in a later transition. A shutdown, a stop and standby mode do not: they
// may have hit all instances, and the next promotion is then the cluster's start.
var lasting = []election.Cause{election.CauseFenced, election.CauseFailed, election.CauseMoved, election.CauseSwitched}

// OldPrimary returns the primary that a promotion replaces. The transition does not name it if Pacemaker has begun a new one since
// the demotion: the first candidate yielded, fencing succeeded only at a later attempt, or an action failed. The saved finding
// still has it.
func (f *Finder) OldPrimary(t election.Transition, record *election.Record) string {
	found := f.readFinding()
	recent := system.Within(f.host, found.FoundAt, maxAge) && found.FoundAt.After(past.TenureBegan(record))
	if t.OldPrimary == "" && record != nil && found.From == record.Node && slices.Contains(lasting, found.Cause) && recent {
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

package record

import (
	"slices"
	"time"

	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/election"
	"pgsqlms/internal/past"
)

// causeMaxAge is how long before a promotion its cause can have been found. If fencing fails, Pacemaker begins a new transition,
// and the cause is looked for again.
const causeMaxAge = 15 * time.Minute

// lasting are the causes that still explain a promotion in a later transition. A shutdown, a stop and standby mode do only
// if there was a successor. Otherwise they may have hit all instances, and the next promotion is then the cluster's start.
var lasting = []election.Cause{election.CauseFenced, election.CauseFailed, election.CauseMoved, election.CauseSwitched}

// OldPrimary returns the primary that a promotion replaces. The transition does not name it if Pacemaker has begun a new one since
// the demotion: the first candidate yielded, fencing succeeded only at a later attempt, or an action failed. The saved finding
// still has it.
func (f *CauseFinder) OldPrimary(t election.Transition, record *election.Record) string {
	// Whether a primary is promoted again decides on the repair of diverged nodes, so only a lasting cause may tell that.
	found, self := f.readFinding(), f.Req.Node()
	ofAnother := found.From != self && t.OldPrimary != self
	if (ofAnother || t.OldPrimary == "" && slices.Contains(lasting, found.Cause)) && f.stillHolds(found, record, t.OldPrimary) {
		return found.From
	}
	return t.OldPrimary
}

// stillHolds reports whether a finding is about the last primary. demoted is the node that Pacemaker takes for that, if any.
func (f *CauseFinder) stillHolds(found foundCause, record *election.Record, demoted string) bool {
	recent := system.Within(f.Host, found.FoundAt, causeMaxAge) && found.FoundAt.After(past.TenureBegan(record))
	return recent && record != nil && found.From == record.Node && !slices.Contains(record.Successors(), demoted) &&
		(found.HasSuccessor || slices.Contains(lasting, found.Cause))
}

// AddTo adds the cause and the time of the last promotion to the new primary's record.
func (f *CauseFinder) AddTo(r *election.Record, promoted time.Time) {
	if promoted.IsZero() || len(r.Past) == 0 || r.Past[0].Cause != "" {
		return
	}
	from := r.Past[0].From
	found := f.readFinding()
	before := past.TenureBegan(&election.Record{Past: r.Past[1:]})
	switch age := promoted.Sub(found.FoundAt); {
	case from == "":
		found = foundCause{Cause: election.CauseNoPrimary}
	case found.From != from || age < 0 || age > causeMaxAge || found.FoundAt.Before(before): // from another promotion
		found = foundCause{}
	}
	r.SetCause(found.Cause, found.Subject, promoted.Unix())
	r.Past[0].Command = found.Command
}

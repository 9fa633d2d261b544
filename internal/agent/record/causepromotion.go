package record

import (
	"slices"
	"time"

	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/election"
	"pgsqlms/internal/store/journal"
)

// causeMaxAge is how long before a promotion its cause can have been found. If fencing fails, Pacemaker begins a new
// transition, and the cause is looked for again.
const causeMaxAge = 15 * time.Minute

// lasting are the causes that still explain a promotion in a later transition. A shutdown, a stop and standby mode do
// only if there was a successor. Otherwise they may have hit all instances, and the next promotion is then the
// cluster's start.
var lasting = []election.Cause{
	election.CauseFenced, election.CauseFailed, election.CauseMoved, election.CauseSwitched,
}

// OldPrimary returns the primary that a promotion replaces. The transition does not name the old primary if Pacemaker
// has begun a new transition since the demotion: the first candidate yielded, fencing succeeded only at a later
// attempt, or an action failed. The saved finding still names it.
func (f *CauseFinder) OldPrimary(t election.Transition, record *election.Record) string {
	found, self := f.readFinding(), f.Req.Node()
	ofAnother := found.From != self && t.OldPrimary != self

	// Whether a primary is promoted again decides on the repair of diverged nodes. So only a lasting cause may say that
	// this node replaces itself.
	hasLastingCause := t.OldPrimary == "" && slices.Contains(lasting, found.Cause)
	mayUseFinding := ofAnother || hasLastingCause
	if mayUseFinding && f.stillHolds(found, record, t.OldPrimary) {
		return found.From
	}
	return t.OldPrimary
}

// stillHolds reports whether a finding is about the last primary. demoted is the node that Pacemaker takes for the last
// primary, if any.
func (f *CauseFinder) stillHolds(found foundCause, record *election.Record, demoted string) bool {
	recent := system.Within(f.Host, found.FoundAt, causeMaxAge) && found.FoundAt.After(journal.TenureBegan(record))
	if !recent || record == nil {
		return false
	}

	// A demoted node whose promotion has begun may have been the primary since the finding.
	isAboutLastPrimary := found.From == record.Node && !slices.Contains(record.Successors(), demoted)
	explainsPromotion := found.HasSuccessor || slices.Contains(lasting, found.Cause)
	return isAboutLastPrimary && explainsPromotion
}

// AddTo adds the cause and the time of the last promotion to the new primary's record.
func (f *CauseFinder) AddTo(r *election.Record, promoted time.Time) {
	if promoted.IsZero() || len(r.Past) == 0 || r.Past[0].Cause != "" {
		return
	}
	from := r.Past[0].From
	found := f.readFinding()
	before := journal.TenureBegan(&election.Record{Past: r.Past[1:]})
	age := promoted.Sub(found.FoundAt)
	isOfOtherTime := age < 0 || age > causeMaxAge || found.FoundAt.Before(before)
	switch {
	case from == "":
		found = foundCause{Cause: election.CauseNoPrimary}
	case found.From != from || isOfOtherTime: // the finding is about another promotion
		found = foundCause{}
	}
	r.SetCause(found.Cause, found.Subject, promoted.Unix())
	r.Past[0].Command = found.Command
}

package cause

import (
	"slices"
	"time"

	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/election"
	"pgsqlms/internal/past"
)

// OldPrimary is whom a promotion follows. Where fencing failed at first, Pacemaker begins anew once it
// has succeeded, and knows of no old primary any more. So it does after a switchover's demotion has failed.
func (ca *Finder) OldPrimary(t election.Transition, record *election.Record) string {
	found := ca.foundCause()
	recent := system.Within(ca.host, found.Asked, causeFor) && found.Asked.After(past.TenureBegan(record))
	resumed := slices.Contains([]election.Cause{election.CauseFenced, election.CauseMoved, election.CauseSwitched}, found.Cause)
	if t.OldPrimary == "" && record != nil && found.From == record.Node && resumed && recent {
		return found.From
	}
	return t.OldPrimary
}

// AddTo adds to a new primary's record what is known of its promotion.
func (ca *Finder) AddTo(r *election.Record, promoted time.Time) {
	if promoted.IsZero() || len(r.Past) == 0 || r.Past[0].Cause != "" {
		return
	}
	from := r.Past[0].From
	found := ca.foundCause()
	before := past.TenureBegan(&election.Record{Past: r.Past[1:]})
	switch age := promoted.Sub(found.Asked); {
	case from == "":
		found = roleCause{Cause: election.CauseNoPrimary}
	case found.From != from || age < 0 || age > causeFor || found.Asked.Before(before): // it was another promotion's
		found = roleCause{}
	}
	r.SetCause(found.Cause, found.Subject, promoted.Unix())
}

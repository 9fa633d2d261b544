package switchover

import (
	"cmp"
	"slices"
	"time"

	"pgsqlms/internal/commands/shared/diagnosis"
	"pgsqlms/internal/commands/shared/procedure"
	"pgsqlms/internal/commands/shared/survey"
	"pgsqlms/internal/crm"
)

// progress tracks a switchover through Pacemaker's states. It does no I/O.
type progress struct {
	resource, from, target string
	found                  survey.Survey // from before the switchover
	followers              []string

	printed     []string  // the steps that were already printed
	lastPrimary time.Time // when a primary was last seen before the gap
	demoted     bool      // a state without a primary was seen
	nextPrimary time.Time // when a primary was first seen after the gap
	followed    time.Time // when the colocated resources were first seen on the target
}

// advance takes the next state, and returns the steps to print that are new in it.
func (p *progress) advance(s crm.State, now time.Time) (lines []string) {
	say := func(is bool, line string) {
		if is && !slices.Contains(p.printed, line) {
			p.printed = append(p.printed, line)
			lines = append(lines, line)
		}
	}
	switch {
	case len(s.Primaries(p.resource)) == 0:
		p.demoted = true
	case !p.demoted:
		p.lastPrimary = now
	case p.nextPrimary.IsZero():
		p.nextPrimary = now
	}
	from, _ := s.On(p.resource, p.from)
	target, _ := s.On(p.resource, p.target)
	away := from.Role != crm.RolePromoted
	for _, i := range s.UnderWay("") { // Pacemaker begins no transition while an action of the last one runs
		say(!away && slices.Contains(p.found.CIB.Apart(p.found.Resource), i.Resource),
			"Pacemaker is also at work on "+i.Resource)
	}
	say(from.Pending == "Demoting", p.from+" is being demoted")
	say(away, p.from+" is demoted")
	say(target.Pending == "Promoting", p.target+" is being promoted")
	if reason, refused := p.promotionFailed(s); refused {
		say(true, "the promotion of "+p.target+" failed: "+reason)
	}
	say(target.Role == crm.RolePromoted && !target.Failed, p.target+" is promoted")
	say(slices.Contains(p.printed, p.from+" is demoted") && !away, p.from+" is promoted again")
	for _, name := range p.followers {
		say(len(procedure.NotStarted(s, p.target, name)) == 0, name+" is started on "+p.target)
	}
	p.noteFollowers(s, now)
	return lines
}

func (p *progress) noteFollowers(s crm.State, now time.Time) {
	if len(p.followers) > 0 && p.followed.IsZero() && len(p.missing(s)) == 0 {
		p.followed = now
	}
}

// promotionFailed reports whether the target's promotion has failed since the start, with the agent's exit reason.
func (p *progress) promotionFailed(s crm.State) (reason string, is bool) {
	for _, f := range s.FailuresSince(p.found.State, p.target, p.resource) {
		if f.Task == "promote" {
			return cmp.Or(f.Reason, f.Text), true
		}
	}
	return "", false
}

// moved reports whether the target is the only promoted node.
func (p *progress) moved(s crm.State) bool {
	i, found := s.On(p.resource, p.target)
	return found && i.Role == crm.RolePromoted && !i.Failed && len(s.Promoted(p.resource)) == 1
}

// missing returns the colocated resources that do not run on the target.
func (p *progress) missing(s crm.State) []string {
	return procedure.NotStarted(s, p.target, p.followers...)
}

// thirdPrimary returns a promoted node that is neither the old primary nor the target; empty for none. It was promoted
// after a failure, and keeps the role.
func (p *progress) thirdPrimary(s crm.State) string {
	for _, node := range s.Primaries(p.resource) {
		if node != p.from && node != p.target {
			return node
		}
	}
	return ""
}

// targetLost reports whether the target can no longer be promoted, or the old primary is promoted again, and why.
// Waiting longer would only pin the role to a node that may come back later.
func (p *progress) targetLost(s crm.State) (reason string, is bool) {
	if why := diagnosis.Of(byPacemaker(p.found, s)).WhyUnfit(p.target); why != "" {
		return why, true
	}
	if slices.Contains(p.printed, p.from+" is demoted") && slices.Equal(s.Primaries(p.resource), []string{p.from}) &&
		!p.busy(s) {
		return p.from + " was promoted again", true
	}
	return "", false
}

// busy reports whether an action other than a monitor is pending on the resource.
func (p *progress) busy(s crm.State) bool { return len(s.UnderWay(p.resource)) > 0 }

// withFollowerFailure prefixes a reason with the new failure of a colocated resource on the target, if there is one. If
// such a resource cannot start, Pacemaker takes the role away again.
func (p *progress) withFollowerFailure(s crm.State, outcome string) string {
	if f, failed := s.NewFailure(p.found.State, p.target, p.followers...); failed {
		return f.Resource() + " failed on " + p.target + " (" + f.Task + ": " + cmp.Or(f.Reason, f.Text) +
			"), and " + outcome
	}
	return outcome
}

// byPacemaker returns a survey for a later state of the cluster. It has no answers from PostgreSQL, and no local node.
func byPacemaker(s survey.Survey, state crm.State) survey.Survey {
	notAsked := survey.Answer{Err: survey.ErrNotAsked}
	return survey.Survey{
		Taken: s.Taken, State: state, CIB: s.CIB, Resource: s.Resource, Local: notAsked, ByAddress: notAsked,
	}
}

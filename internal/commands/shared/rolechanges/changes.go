package rolechanges

import (
	"slices"
	"time"

	"pgsqlms/internal/crm"
	"pgsqlms/internal/election"
)

// Change is one change of the promoted role, or the current period without a primary.
type Change struct {
	Promotion *Promotion // nil if no node has been promoted yet, or only the action is known
	To        string     // empty if no node has been promoted yet
	Steps     []Step
	From, End time.Time // End is zero while the change is in progress
	Spent     []Spent
	// the promotion scores before the promotion, or the current ones if there is none yet; nil if unknown
	Scores map[string]int

	// ResultOnly means that this node knows only the result of the change.
	ResultOnly bool
}

// Spent is the time that one part of a role change took.
type Spent struct {
	On   Part
	Took time.Duration
}

// Part is a category of the time that a role change takes.
type Part string

// The parts. If several were in progress at once, the time counts for the first of them.
const (
	PartPromote   Part = "promote"
	PartStop      Part = "stop" // and demote: PostgreSQL's shutdown
	PartStart     Part = "start"
	PartFollowers Part = "followers" // colocated resources, such as the virtual IP
	PartNotify    Part = "notify"    // on this node only: the others have their own journals
	PartFencing   Part = "fencing"
	PartPacemaker Part = "pacemaker" // the rest: Pacemaker's own work, and notifications on other nodes
)

var parts = []string{
	string(PartPromote), string(PartStop), string(PartStart), string(PartFollowers), string(PartNotify),
	string(PartFencing),
}

// maxPause is the longest pause within one role change. Fencing is retried, and elections are repeated, within a
// monitor interval.
const maxPause = 2 * time.Minute

// followerWindow is how long after a promotion the start of a colocated resource still counts as part of it.
const followerWindow = time.Minute

// roleChangeLog is everything that happened around role changes, in order of time.
type roleChangeLog struct {
	Sources
	promotions []Promotion
	all        []Step
}

// Changes returns the role changes, the latest first. If vacant is set, the time since the last primary comes before
// them.
func (s Sources) Changes(promotions []Promotion, vacant bool) (changes []Change) {
	c := roleChangeLog{Sources: s, promotions: promotions, all: withoutAborted(s.steps(promotions))}
	var after time.Time
	primary := ""
	for n, step := range c.all {
		if !c.promoted(step) {
			continue
		}
		p := c.promotionOf(step)
		if p != nil && p.From != "" {
			primary = p.From
		}
		change := c.change(c.between(n, c.lastServing(n, after, primary, p), primary), false)
		change.Promotion, change.To = p, step.Node
		change.Scores = s.scoresBefore(change, step, primary)
		changes = append(changes, change)
		after, primary = change.End, step.Node
	}
	if vacant {
		if open, found := c.unfinished(after, primary); found {
			open.Scores = s.scoresNow()
			changes = append(changes, open)
		}
	}
	slices.Reverse(changes)
	return changes
}

// withoutAborted drops the notifications of aborted switchovers. They are recognized by Pacemaker announcing the
// demotion of the same node again, so that it had kept the role.
func withoutAborted(steps []Step) (left []Step) {
	for n, s := range steps {
		if s.Kind == KindPreDemote && s.Entry.Planned {
			rest := steps[n+1:]
			next := slices.IndexFunc(rest, func(k Step) bool {
				return k.Kind == KindPreDemote || k.Operation == "demote" || k.Operation == "promote"
			})
			if next >= 0 && rest[next].Kind == KindPreDemote &&
				slices.Equal(rest[next].Entry.Demotes, s.Entry.Demotes) {
				continue
			}
		}
		left = append(left, s)
	}
	return left
}

// lastServing returns the time after which the change began that ends with step number last. A primary that gave up its
// role on request served until Pacemaker's last pre-demote notification. In other cases it returns after, the end of
// the previous change.
func (c roleChangeLog) lastServing(last int, after time.Time, from string, p *Promotion) time.Time {
	var cause election.Cause
	if p != nil {
		cause = p.Cause
	}
	requested := slices.Contains([]election.Cause{election.CauseMoved, election.CauseSwitched, election.CauseStandby,
		election.CauseShutdown}, cause)
	for _, s := range slices.Backward(c.all[:last]) {
		if !s.From.After(after) || !s.announcesDemotionOf(from) {
			continue
		}
		switch to := s.Entry.Promotes; {
		case requested && s.Entry.Planned && len(to) > 0 && !slices.Contains(to, c.all[last].Node):
			return s.From // from an aborted switchover to another node: this node's journal lacks the last notification
		case requested, cause == "" && s.Entry.Planned:
			return s.From.Add(-time.Nanosecond)
		}
		break
	}
	return after
}

func (c roleChangeLog) change(steps []Step, open bool) Change {
	end := c.Taken
	if !open {
		end = steps[len(steps)-1].To
		for _, s := range steps { // find the promotion that ends last
			if s.operation(c.Resource.Name, "promote") && s.To.After(end) {
				end = s.To
			}
		}
	}
	change := Change{Steps: steps, From: steps[0].From, Spent: c.spent(steps, end)}
	if !open {
		change.End = end
	}
	change.ResultOnly = len(steps) == 1 && steps[0].FromRecord
	return change
}

func (c roleChangeLog) promoted(s Step) bool {
	return s.operation(c.Resource.Name, "promote") && s.Code == 0 && !s.Open && !s.Broken &&
		(s.Entry == nil || !s.Entry.Killed)
}

// promotionOf returns the promotion that a step performed: the one on that node that is nearest in time, unless another
// step is nearer to it.
func (c roleChangeLog) promotionOf(s Step) *Promotion {
	nearest := s.nearest(c.promotions)
	for _, other := range c.all {
		if nearest != nil && c.promoted(other) && other.Node == s.Node &&
			other.distance(nearest.Time) < s.distance(nearest.Time) {
			return nil
		}
	}
	return nearest
}

// unfinished returns the period from the first sign of trouble after the last promotion until now. primary is the node
// that was promoted then.
func (c roleChangeLog) unfinished(after time.Time, primary string) (Change, bool) {
	last := len(c.all) - 1
	for last >= 0 && !c.triggers(c.all[last], "") {
		last--
	}
	if last < 0 || !c.all[last].From.After(after) {
		return Change{}, false
	}
	if r, err := c.Record(); err == nil && primary == "" {
		primary = r.Node // a fencing erases the node's operation history
	}
	steps := c.between(last, after, primary)
	first := slices.IndexFunc(steps, func(s Step) bool { // the primary served until something happened to it
		return s.announcesDemotionOf(primary) || s.Node == primary && c.triggers(s, primary)
	})
	return c.change(steps[max(first, 0):], true), true
}

// triggers reports whether a step may begin a role change, or be part of one. from is the node that had the role, or
// empty if unknown. Trouble on another node begins no change.
func (c roleChangeLog) triggers(s Step, from string) bool {
	switch s.Kind {
	case KindPreDemote:
		return from == "" || s.announcesDemotionOf(from)
	case KindFencing, KindFailed:
		return from == "" || s.Node == from
	case KindNominated:
		return true
	case KindVoted:
		return s.Entry.Phase == "pre-promote" && len(s.Entry.Demotes) == 0 // with a demotion, the change began earlier
	}
	return s.operation(c.Resource.Name, "demote") || s.operation(c.Resource.Name, "promote")
}

// between returns the steps of the change that ends with step number last, or that is still in progress at that step.
// after is the end of the previous change, and from is the node that had the role. If nothing is known to have happened
// to that node, trouble on any node counts.
func (c roleChangeLog) between(last int, after time.Time, from string) []Step {
	first := c.firstOf(last, after, from)
	if first == last {
		first = c.firstOf(last, after, "")
	}
	steps := slices.Clone(c.all[first : last+1])
	if !c.promoted(c.all[last]) {
		return steps
	}
	for _, s := range c.all[last+1:] {
		if c.triggers(s, "") || s.From.Sub(c.all[last].To) >= followerWindow {
			break
		}
		if s.Operation == "start" && s.Resource != c.Resource.Name && s.Node == c.all[last].Node {
			steps = append(steps, s)
		}
	}
	return steps
}

func (c roleChangeLog) firstOf(last int, after time.Time, from string) int {
	first, at := last, c.all[last].From
	for n := last; n >= 0; n-- {
		s := c.all[n]
		if !s.From.After(after) || at.Sub(s.To) > maxPause {
			break
		}
		if c.triggers(s, from) {
			first, at = n, s.From
		}
	}
	return first
}

// partOf returns the part that a step's time counts for, or "" if nothing waits for the step.
func (c roleChangeLog) partOf(s Step) Part {
	switch {
	case s.Kind == KindFencing:
		return PartFencing
	case s.Kind == KindPreDemote, s.Kind == KindVoted:
		return PartNotify
	case s.Kind != KindOperation:
		return ""
	case s.Resource != c.Resource.Name:
		return PartFollowers
	}
	switch s.Operation {
	case "promote":
		return PartPromote
	case "demote", "stop":
		return PartStop
	case "start":
		return PartStart
	}
	return ""
}

// spent divides the time from the first step until to among the parts.
func (c roleChangeLog) spent(steps []Step, to time.Time) []Spent {
	var all []crm.Activity
	for _, s := range steps {
		end := s.To
		if s.Open {
			end = to
		}
		if part := c.partOf(s); part != "" {
			all = append(all, crm.Activity{Part: string(part), From: s.From, To: end})
		}
	}
	times := crm.DivideTime(all, parts, steps[0].From, to, func(time.Time) string { return string(PartPacemaker) })
	var spent []Spent
	for _, name := range append(slices.Clone(parts), string(PartPacemaker)) {
		if took := times[name]; took > 0 {
			spent = append(spent, Spent{Part(name), took})
		}
	}
	slices.SortStableFunc(spent, func(a, b Spent) int { return int(b.Took - a.Took) })
	return spent
}

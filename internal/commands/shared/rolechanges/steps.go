package rolechanges

import (
	"slices"
	"time"

	"pgsqlms/internal/crm"
	"pgsqlms/internal/store/journal"
)

// Kind is the type of a step.
type Kind string

// The kinds of steps.
const (
	KindOperation Kind = "operation" // a resource operation that Pacemaker ran
	KindPreDemote Kind = "called"    // the pre-demote notification
	KindVoted     Kind = "voted"     // this node was asked for its end of WAL
	KindFencing   Kind = "fencing"
	KindFailed    Kind = "failed"    // a monitor found the instance failed
	KindNominated Kind = "nominated" // no node had a promotion score, and this node chose one to get it
)

// Step is one event of a role change, finished or in progress.
type Step struct {
	Kind         Kind
	Node         string // the node on which it ran, or which it concerns
	From, To     time.Time
	Coarse       bool // From is known to the second only
	StartUnknown bool // the start is unknown, so From is the end
	Open         bool // it has not ended yet
	Broken       bool // it timed out or could not be run, so Code is not the agent's
	Resource     string
	Operation    string
	Code         int
	Text         string         // why it failed
	Entry        *journal.Entry // the agent's journal entry; nil if only Pacemaker's history has the step
	Watchdog     time.Duration  // of a fencing by the watchdog alone: how long Pacemaker waits for that
	FromRecord   bool           // a promotion that is known only from the cluster's record
}

func (s Step) operation(resource, name string) bool {
	return s.Kind == KindOperation && s.Resource == resource && s.Operation == name
}

// announcesDemotionOf reports whether the step is the notification that node is about to be demoted.
func (s Step) announcesDemotionOf(node string) bool {
	return s.Kind == KindPreDemote && slices.Contains(s.Entry.Demotes, node)
}

// steps returns all known steps, in order.
func (s Sources) steps(promotions []Promotion) []Step {
	steps := s.journaled()
	steps = append(steps, s.operations(steps)...)
	steps = append(steps, s.recordedPromotions(steps, promotions)...)
	steps = append(steps, s.fencings(steps)...)
	byBegin := func(a, b Step) int { return a.From.Compare(b.From) }
	slices.SortStableFunc(steps, byBegin)
	orderWithinSecond(steps, s.Resource.Name)
	slices.SortStableFunc(steps, byBegin)
	return steps
}

// journaled returns the steps in the journal of this node's agent.
func (s Sources) journaled() (steps []Step) {
	for n := range s.Journal {
		e := &s.Journal[n]
		step := Step{
			Kind: KindOperation, Node: s.Node, From: e.Time, To: e.End(), Resource: s.Resource.Name,
			Operation: e.Action, Code: e.Code, Text: e.Text, Entry: e,
		}
		switch {
		case e.Action == "notify" && e.Phase == "pre-demote":
			step.Kind = KindPreDemote
		case e.Action == "notify":
			step.Kind = KindVoted
		case e.Nominated != "" && !slices.Contains(roleActions, e.Action):
			step.Kind = KindNominated
		case e.Action == "monitor" && e.Text != "" && !journal.IsDegraded(e.Code):
			step.Kind = KindFailed
		case !slices.Contains(roleActions, e.Action): // monitors and background processes
			continue
		}
		steps = append(steps, step)
	}
	return steps
}

// roleActions are the actions that change an instance's role.
var roleActions = []string{"start", "stop", "promote", "demote"}

// sameEventWindow is how far apart in time two reports of the same event may be.
const sameEventWindow = 2 * time.Second

// operations returns the steps in Pacemaker's operation history: the last operations, on every node, of the resource
// and of those colocated with its primary. It leaves out those that known already has from this node's journal.
func (s Sources) operations(known []Step) (steps []Step) {
	concerned := append(s.CIB.Followers(s.Resource), s.Resource.Name)
	for _, op := range s.CIB.Operations() {
		step := stepOf(op, s.Resource.Name)
		if !slices.Contains(concerned, op.Resource) || op.Task == "monitor" && step.Kind != KindFailed ||
			op.At.IsZero() {
			continue
		}
		same := func(k Step) bool {
			return k.Node == step.Node && k.Resource == step.Resource && k.Operation == step.Operation &&
				k.Kind == step.Kind &&
				k.From.Sub(step.From).Abs() < sameEventWindow
		}
		if !slices.ContainsFunc(known, same) && !slices.ContainsFunc(steps, same) {
			steps = append(steps, step)
		}
	}
	return steps
}

// stepOf converts an operation to a step. A recurring monitor of the resource that found a failure becomes KindFailed.
func stepOf(op crm.Operation, resource string) Step {
	step := Step{
		Kind: KindOperation, Node: op.Node, From: op.At, To: op.At.Add(op.Took), Coarse: true,
		Open: !op.Done && !op.Failed, Broken: !op.Done && op.Failed,
		Resource: op.Resource, Operation: op.Task, Code: op.Code, Text: op.Reason,
	}
	if op.Resource == resource && op.Interval > 0 && (op.Failed || op.Code == codeNotRunning) &&
		!journal.IsDegraded(op.Code) {
		step.Kind = KindFailed
	}
	return step
}

// codeNotRunning is the exit code of a monitor that finds the instance stopped.
const codeNotRunning = 7

// fencings returns the steps in Pacemaker's fencing history, which has only end times. The start is taken to be the
// pre-demote notification, since the transition that fences a primary first takes its role away, or else the failure of
// the previous attempt.
func (s Sources) fencings(known []Step) (steps []Step) {
	all := slices.Clone(s.State.Fencings)
	slices.SortStableFunc(all, func(a, b crm.Fencing) int { return s.endOf(a).Compare(s.endOf(b)) })
	for _, f := range all {
		if f.Action != "reboot" && f.Action != "off" {
			continue // unfencing of a node that comes back
		}
		end := s.endOf(f)
		same := func(k Step) bool {
			return k.Node == f.Target && k.To.Equal(end) && (k.Code == 0) == (f.Status != "failed")
		}
		if slices.ContainsFunc(steps, same) { // requested by two nodes
			continue
		}
		step := Step{
			Kind: KindFencing, Node: f.Target, From: end, To: end, StartUnknown: true, Open: f.IsPending(),
			Text: f.Reason,
		}
		if f.Status == "failed" {
			step.Code = 1
		}
		if begun := s.fencingBegun(f.Target, end, append(slices.Clone(known), steps...)); !begun.IsZero() {
			step.From, step.StartUnknown = begun, false
			if begun.After(end) { // in the same second
				step.To = begun
			}
		}
		steps = append(steps, s.withWatchdog(step))
	}
	return steps
}

// withWatchdog returns a fencing that lasts as long as the wait for the watchdog. The notification cannot be relied on
// for its start, because Pacemaker may send that afterwards, or long before it has the quorum to fence.
func (s Sources) withWatchdog(fencing Step) Step {
	wait, always := s.CIB.WatchdogWaitFor(fencing.Node)
	if !always || fencing.Code != 0 {
		return fencing
	}
	fencing.Watchdog = wait
	if !fencing.Open && (fencing.To.Sub(fencing.From)-wait).Abs() > sameEventWindow {
		fencing.From, fencing.StartUnknown, fencing.Coarse = fencing.To.Add(-wait), false, true
	}
	return fencing
}

func (s Sources) endOf(f crm.Fencing) time.Time {
	if f.Completed.IsZero() {
		return s.Taken
	}
	return f.Completed
}

// fencingBegun returns the latest time before end at which the fencing may have been requested, or zero if unknown. end
// is accurate only to the second. A demotion that was announced and then carried out is not the reason for a fencing.
func (s Sources) fencingBegun(node string, end time.Time, known []Step) (begun time.Time) {
	for _, k := range known {
		at, may := k.asksToFence(node)
		if !may {
			continue
		}
		promoted := func(p Step) bool {
			return p.operation(s.Resource.Name, "promote") && p.Code == 0 && p.From.After(at) && p.From.Before(end)
		}
		inTime := at.Before(end.Add(time.Second)) && end.Sub(at) < maxPause && !slices.ContainsFunc(known, promoted)
		if inTime && (begun.IsZero() || at.After(begun) && !at.After(end)) {
			begun = at
		}
	}
	return begun
}

// asksToFence reports whether the fencing of node may have been requested at this step, and when.
func (s Step) asksToFence(node string) (at time.Time, may bool) {
	if s.Kind == KindPreDemote {
		return s.From, s.announcesDemotionOf(node) && !s.Entry.Planned
	}
	return s.To, s.Kind == KindFencing && s.Node == node && s.Code != 0
}

// recordedPromotions returns steps for the promotions that this node knows only from the record.
func (s Sources) recordedPromotions(known []Step, promotions []Promotion) (steps []Step) {
	for n, p := range promotions {
		if p.To == "" || p.Time.IsZero() || p.AtMost || p.Belongs == NotInHistory {
			continue
		}
		same := func(k Step) bool {
			return k.operation(s.Resource.Name, "promote") && k.Code == 0 && !k.Broken &&
				k.nearest(promotions) == &promotions[n]
		}
		if !slices.ContainsFunc(known, same) {
			steps = append(steps, Step{
				Kind: KindOperation, Node: p.To, From: p.Time, To: p.Time, Coarse: true, Resource: s.Resource.Name,
				Operation: "promote", FromRecord: true,
			})
		}
	}
	return steps
}

// nearest returns the promotion of the step's node that is nearest in time; nil if none is near.
func (s Step) nearest(promotions []Promotion) (nearest *Promotion) {
	for n := range promotions {
		p := &promotions[n]
		if p.Time.IsZero() || p.To != s.Node || p.Skipped || s.distance(p.Time) > afterPromote {
			continue
		}
		if nearest == nil || s.distance(p.Time) < s.distance(nearest.Time) {
			nearest = p
		}
	}
	return nearest
}

// distance returns how far a time is from the step's period.
func (s Step) distance(at time.Time) time.Duration {
	switch {
	case at.Before(s.From):
		return s.From.Sub(at)
	case at.After(s.To):
		return at.Sub(s.To)
	}
	return 0
}

// orderWithinSecond corrects the start of steps that is accurate only to the second: within that second, a step is
// moved behind those that Pacemaker waits for before it.
func orderWithinSecond(steps []Step, resource string) {
	for next := 1; next <= lastRank; next++ {
		for n := range steps {
			late := &steps[n]
			if !late.Coarse || late.rank(resource) != next {
				continue
			}
			end := late.From.Add(time.Second)
			for _, before := range steps {
				if before.rank(resource) < next && before.To.After(late.From) && before.To.Before(end) {
					late.To = late.To.Add(before.To.Sub(late.From))
					late.From = before.To
				}
			}
		}
	}
}

const lastRank = 7

// rank returns a step's rank among the steps of one second.
func (s Step) rank(resource string) int {
	switch {
	case s.Kind == KindFailed:
		return 1
	case s.Kind == KindPreDemote, s.Kind == KindFencing:
		return 2
	case s.operation(resource, "demote"):
		return 3
	case s.operation(resource, "stop"), s.Resource != resource && s.Operation == "stop":
		return 4
	case s.operation(resource, "start"), s.Kind == KindVoted:
		return 5
	case s.operation(resource, "promote"):
		return 6
	}
	return lastRank
}

package election

import "slices"

// Lists are the node names that Pacemaker passes with a notification, as one snapshot from before the transition.
type Lists struct {
	Active, Promoted, Unpromoted []string
	Start, Stop, Promote, Demote []string
}

// Completes reports whether other describes the same transition as l, and lacks at most some of its stops.
//
// In a transition with fencing, Pacemaker 2.1.5 tells the promote action of only one stopped node, while its
// notifications list all. If the old primary is missing from the stops, its loss looks like a switchover, in which no
// votes are counted. So the action takes the stops from a notification that completes its own lists.
func (l Lists) Completes(other Lists) bool {
	sameState := slices.Equal(l.Active, other.Active) && slices.Equal(l.Promoted, other.Promoted)
	sameActions := slices.Equal(l.Start, other.Start) &&
		slices.Equal(l.Promote, other.Promote) && slices.Equal(l.Demote, other.Demote)
	hasAllStops := !slices.ContainsFunc(other.Stop, func(node string) bool { return !slices.Contains(l.Stop, node) })
	return sameState && sameActions && hasAllStops
}

// Kind is the kind of transition that leads to a promotion.
type Kind int

const (
	// Failover: the old primary is gone, or there was none.
	Failover Kind = iota
	// Recovery: the old primary failed and is to be promoted again where it was.
	Recovery
	// Switchover: the old primary is demoted and stays as a standby.
	Switchover
	// Handover: the old primary is demoted and stopped, by an administrator, for the
	// node's shutdown, or with the node by fencing.
	Handover
)

func (k Kind) String() string {
	return [...]string{"failover", "recovery", "switchover", "handover"}[k]
}

// MayFork reports whether the old primary may have WAL beyond the point at which the new timeline begins.
//
// A handover is included because the lists do not tell a clean stop from fencing.
func (k Kind) MayFork() bool { return k == Failover || k == Handover }

// Transition is a promotion as the lists describe it.
type Transition struct {
	Kind       Kind
	Candidate  string   // the node to be promoted; empty if none
	OldPrimary string   // the node that was promoted before; empty if none
	Voters     []string // the nodes that run an instance at the time of the promotion, including the candidate
}

// Classify derives the transition from the lists. In a switchover the old primary is in Promoted and Demote, but not in
// Stop. In a recovery in place it is in all lists.
func Classify(l Lists) Transition {
	t := Transition{Candidate: first(l.Promote), OldPrimary: first(l.Promoted), Voters: l.running()}
	t.Kind = kind(l, t)
	return t
}

// ByRecord turns a recovery into a failover if the candidate is still on the timeline of another primary. Pacemaker can
// take a standby that has failed for promoted.
//
// Example: n1 is lost, and the first promotion of n2 is refused. Pacemaker now lists n2 as promoted and failed, and
// recovers it. If that were recorded as a recovery of n2, no entry would show that n1 was replaced, and n1 would not be
// repaired automatically.
func (t Transition) ByRecord(r *Record, candidate Vote) Transition {
	if t.Kind == Recovery && r.HasHistory(candidate.History) && !sameName(r.Node, candidate.Node) {
		t.Kind, t.OldPrimary = Failover, r.Node
	}
	return t
}

// kind tells the kind of the transition by what it does to the old primary.
func kind(l Lists, t Transition) Kind {
	switch {
	case t.OldPrimary == "":
		return Failover
	case t.OldPrimary == t.Candidate:
		return Recovery
	case !slices.Contains(l.Demote, t.OldPrimary):
		return Failover
	case slices.Contains(l.Stop, t.OldPrimary) && slices.Contains(l.Start, t.OldPrimary):
		return Failover // it failed, and comes back as a standby with a vote
	case slices.Contains(l.Stop, t.OldPrimary):
		return Handover
	default:
		return Switchover
	}
}

// running returns the nodes that run an instance after the stops and starts of the transition. A node that is stopped
// and started again is among them.
func (l Lists) running() []string {
	var nodes []string
	add := func(names []string, except []string) {
		for _, n := range names {
			if !slices.Contains(nodes, n) && !slices.Contains(except, n) {
				nodes = append(nodes, n)
			}
		}
	}
	add(l.Promote, nil)
	add(l.Start, nil)
	for _, before := range [][]string{l.Active, l.Promoted, l.Unpromoted} {
		add(before, l.Stop)
	}
	return nodes
}

// Candidates returns the nodes that a primary votes for when it hands over: the node that is to be promoted, and the
// nodes that run before and after the transition.
//
// A node that is only to be started is left out. Example: n1 hands over to n2, and the start of n3 in the same
// transition fails. If n1 had stored a vote for n3, an election could suspect n3 of a promotion, and wait for a vote
// that n3 cannot give.
func (l Lists) Candidates() []string {
	known := slices.Concat(l.Promote, l.Active, l.Promoted, l.Unpromoted)
	return slices.DeleteFunc(l.running(), func(node string) bool { return !slices.Contains(known, node) })
}

func first(names []string) string {
	if len(names) == 0 {
		return ""
	}
	return names[0]
}

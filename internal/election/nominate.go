package election

import (
	"fmt"
	"slices"
)

// Vacancy describes a partition without a primary. It is the input of Nominate.
type Vacancy struct {
	Members []string // the nodes of the partition
	Votes   []Vote   // from the instances that are up
	Record  *Record  // nil if there is none
	Guard   bool

	// Patient means that the record's node should still be waited for. It has no effect once that node votes.
	Patient bool

	// Waiting says when to wait for a node that still replays its WAL.
	Waiting ReplayWait

	Setup Setup

	// Known is what the members publish of their stored records, also those whose instance is stopped.
	Known map[string]StoredSummary

	// WerePrimary are the members whose pg_control showed a primary before they were started as standbys. They matter only
	// if there is no record.
	WerePrimary []string
}

// Nomination names the node that gets the first promotion score, or explains why none does.
type Nomination struct {
	Node    string  // empty if no node is nominated now
	Awaits  []Wait  // all must be met before a node is nominated
	Outcome Outcome // the result of the votes, if they were counted
	Reason  string  // one line

	// CatchUp is what Node has to fetch first. Outcome is then the result after that.
	CatchUp CatchUp
}

// Subject returns a key that changes when the reason names other nodes, but not when only positions or byte counts change.
func (n Nomination) Subject() string {
	return fmt.Sprint(n.Awaits, n.Outcome.Leader, n.Outcome.votes, n.Outcome.Replaying, n.Outcome.Closed)
}

// Nominate chooses the node that gets a promotion score in a partition that has neither scores nor a primary: at the first
// start of a cluster, after all of it was down, and after an election without a winner. The nominee must still win the
// election before its promotion.
//
// The record's node was the last primary, and has everything that was written. While Patient is set it is waited for,
// whether or not it is in the partition. The exception is that it is outside the partition and the rules of synchronous
// replication prove that no acknowledged commit is missing without it. After that the votes decide, including the guard.
//
// Without a record, a node that was a primary is nominated, and the votes decide between several. If none was, an
// administrator must say whose data count.
func Nominate(v Vacancy) Nomination {
	if v.Record == nil {
		return v.firstStart()
	}
	if v.Waiting == WaitForNone { // a node that still replays counts as not started
		v.Votes = slices.DeleteFunc(slices.Clone(v.Votes), func(o Vote) bool { return o.Replays && !o.Inconsistent })
	}
	n := v.byVotes()
	if later := v.Record.laterOn(v.Known); later != "" && n.Node != "" && v.Guard && v.Record.Synchronous() {
		return v.wait(n, later, Wait{Of: []string{later}, Doubt: LaterRecord}.doubtText()) // the promotion would be refused, and count as a failure
	}
	return v.awaitLastPrimary(v.withInconsistentPrimary(n))
}

// withInconsistentPrimary returns n, with the reason for it if nobody leads and the record's node is not consistent, as after damage to its WAL.
// A standby that has followed it may still come.
func (v Vacancy) withInconsistentPrimary(n Nomination) Nomination {
	o, node := n.Outcome, v.Record.Node
	inconsistent := slices.ContainsFunc(v.Votes, func(vote Vote) bool { return sameName(vote.Node, node) && vote.Inconsistent })
	if inconsistent && n.Node == "" && o.Leader == "" && len(o.Awaits)+len(o.ForeignFollowers)+len(o.NeverPrimary) == 0 {
		n.Reason = StatusWaits.Text("a node with the cluster's data: " + node + " was the primary, and is not consistent")
	}
	return n
}

// awaitLastPrimary returns n, unless the record's node has to be waited for.
func (v Vacancy) awaitLastPrimary(n Nomination) Nomination {
	node := v.Record.Node
	votes := v.votes(node)
	member := containsName(v.Members, node)
	leaderless := !v.Patient && n.Outcome.Leader == "" && len(n.Awaits) == 0
	switch {
	case votes || len(n.Outcome.ForeignFollowers) > 0:
	case leaderless && len(n.Outcome.Diverged)+len(n.Outcome.OtherSystem) > 0:
		return v.wait(n, node, fmt.Sprintf("%s was the primary, and no node that voted has the cluster's data", node))
	case leaderless && slices.ContainsFunc(v.Votes, func(o Vote) bool { return o.Inconsistent }):
		return v.wait(n, node, fmt.Sprintf("%s was the primary, and has the WAL that makes a standby consistent", node))
	case !v.Patient:
	case member:
		return v.wait(n, node, fmt.Sprintf("%s was the primary and has not started its instance yet", node))
	case n.Node == "" || !n.Outcome.Settled:
		return v.wait(n, node, fmt.Sprintf("%s was the primary and is not in the partition", node))
	}
	return n
}

func (v Vacancy) wait(n Nomination, node, why string) Nomination {
	w := []Wait{{Primary: node}}
	return Nomination{Awaits: w, Outcome: n.Outcome, Reason: StatusWaits.Text(node + ": " + why)}
}

func (v Vacancy) votes(node string) bool {
	return slices.ContainsFunc(v.Votes, func(o Vote) bool { return sameName(o.Node, node) })
}

// byVotes decides by the votes. The record's node is treated as the candidate, so that it wins a tie.
func (v Vacancy) byVotes() Nomination {
	if len(v.Votes) == 0 {
		return Nomination{Reason: "no instance is up yet"}
	}
	votes := slices.Clone(v.Votes)
	if v.Record != nil {
		slices.SortStableFunc(votes, func(a, b Vote) int {
			return rank(!sameName(a.Node, v.Record.Node)) - rank(!sameName(b.Node, v.Record.Node))
		})
	}
	q := Question{Candidate: votes[0], Others: votes[1:], Record: v.Record, Guard: v.Guard, Waiting: v.Waiting, Setup: v.Setup}
	o := Decide(q)
	if n, found := q.ranked(o); found {
		return n
	}
	return Nomination{Node: o.Winner, Awaits: o.Awaits, Outcome: o, Reason: o.String()}
}

func rank(later bool) int {
	if later {
		return 1
	}
	return 0
}

// firstStart nominates a node in a cluster that has no record.
func (v Vacancy) firstStart() Nomination {
	var primaries []string
	for _, node := range v.WerePrimary {
		if containsName(v.Members, node) && !containsName(primaries, node) {
			primaries = append(primaries, node)
		}
	}
	switch len(primaries) {
	case 0:
		return Nomination{Reason: fmt.Sprintf(
			"no node is promoted: there is no record of a primary, and none of %s was one; promote the node with the right data by hand", list(v.Members))}
	case 1:
		if !v.Setup.mayBePrimary(primaries[0]) { // another node takes over once it has that one's WAL
			break
		}
		return Nomination{Node: primaries[0], Reason: fmt.Sprintf("%s was the primary, and there is no record of another", primaries[0])}
	}
	var silent []string
	for _, node := range primaries {
		if !v.votes(node) {
			silent = append(silent, node)
		}
	}
	if len(silent) > 0 && v.Patient || len(silent) == len(primaries) {
		return Nomination{Awaits: []Wait{{Of: silent, Short: len(silent)}}, Reason: StatusWaits.Text(
			fmt.Sprintf("%s: %s were primaries once, and their votes decide", list(silent), list(primaries)))}
	}
	return v.byVotes()
}

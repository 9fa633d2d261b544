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

	// WaitForLastPrimary means that the record's node should still be waited for. It has no effect once that node
	// votes.
	WaitForLastPrimary bool

	// LastPrimaryStaysDown means that the record's node is a member on which Pacemaker starts no instance, as in
	// standby mode. It is set only if MayPassOverLastPrimary.
	LastPrimaryStaysDown bool

	// Waiting says when to wait for a node that still replays its WAL.
	Waiting ReplayWait

	Setup Setup

	// Known is what the members publish of their stored records, even if their instance is stopped.
	Known map[string]StoredSummary

	// WerePrimary are the members whose pg_control showed a primary before they were started as standbys. They matter
	// only if there is no record.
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

// Subject returns a key that changes when the reason names other nodes, but not when only positions or byte counts
// change.
func (n Nomination) Subject() string {
	return fmt.Sprint(n.Awaits, n.Outcome.Leader, n.Outcome.votes, n.Outcome.Replaying, n.Outcome.Closed)
}

// Nominate chooses the node that gets a promotion score in a partition that has neither scores nor a primary: at the
// first start of a cluster, after all of it was down, and after an election without a winner. The nominee must still
// win the election before its promotion.
//
// The record's node was the last primary, and has everything that was written. While WaitForLastPrimary is set it is
// waited for, whether or not it is in the partition. The exception is that it is not about to start, and the rules of
// synchronous replication prove that no acknowledged commit is missing without it. After that the votes decide,
// including the guard.
//
// Without a record, a node that was a primary is nominated, and the votes decide between several. If none was, an
// administrator must say whose data count.
func Nominate(v Vacancy) Nomination {
	if v.Record == nil {
		return v.firstStart()
	}

	// With WaitForNone, a node that still replays counts as not started. An inconsistent node keeps its vote: it cannot
	// finish its replay until there is a primary, and the election may need its vote for that.
	if v.Waiting == WaitForNone {
		v.Votes = slices.DeleteFunc(slices.Clone(v.Votes), func(vote Vote) bool {
			return vote.Replays && !vote.Inconsistent
		})
	}
	nomination := v.byVotes()

	// A member with a later record would block the promotion (Record.BlockingNodes). Example: n1 has stored a later
	// record than the CIB has, and cannot write it back because its instance is stopped. Each promotion of n2 would be
	// refused and count as a failure, until Pacemaker stops n2, too.
	if later := v.Record.laterOn(v.Known); later != "" && nomination.Node != "" && v.guarded() {
		return v.wait(nomination, later, Wait{Of: []string{later}, Doubt: LaterRecord}.doubtText())
	}
	return v.awaitLastPrimary(v.withInconsistentPrimary(nomination))
}

// withInconsistentPrimary returns n with a better reason if no node leads and the record's node is not consistent, as
// after damage to its WAL. The cluster then waits, and needs no administrator yet: a standby that has followed that
// primary may still return. Only the text changes.
func (v Vacancy) withInconsistentPrimary(n Nomination) Nomination {
	outcome, node := n.Outcome, v.Record.Node
	inconsistent := slices.ContainsFunc(v.Votes, func(vote Vote) bool {
		return sameName(vote.Node, node) && vote.Inconsistent
	})
	leaderless := n.Node == "" && outcome.Leader == ""
	hasOtherReason := len(outcome.Awaits)+len(outcome.ForeignFollowers)+len(outcome.NeverPrimary) > 0
	if inconsistent && leaderless && !hasOtherReason {
		n.Reason = StatusWaits.Text(
			"a node with the cluster's data: " + node + " was the primary, and is not consistent")
	}
	return n
}

// MayPassOverLastPrimary reports whether LastPrimaryStaysDown could shorten a wait. That takes a voter with a current
// record, which has run ever since there was a primary.
//
// At a start of all nodes, the last primary may only seem to stay down. Example: all nodes are in standby mode, and the
// administrator ends that on one node after the other, on n1 last. If n1 were not awaited, n2 would be promoted, and
// the unlogged tables would be empty.
func (v Vacancy) MayPassOverLastPrimary() bool {
	return v.WaitForLastPrimary && v.guarded() && len(recordIsCurrent(v.Votes)) > 0
}

// guarded reports whether acknowledged commits are at stake, and the guard is on.
func (v Vacancy) guarded() bool { return v.Guard && v.Record.Synchronous() }

// awaitLastPrimary returns n, unless the record's node has to be waited for.
//
// Example: replication is asynchronous, and all nodes lose power. n2 and n3 boot faster than n1. An election between
// them would drop the commits that n1 had not sent, although n1 is about to return with them.
func (v Vacancy) awaitLastPrimary(n Nomination) Nomination {
	node := v.Record.Node
	votes := v.votes(node)
	member := containsName(v.Members, node)
	proved := n.Node != "" && n.Outcome.Settled
	leaderless := !v.WaitForLastPrimary && n.Outcome.Leader == "" && len(n.Awaits) == 0
	switch {
	case votes || len(n.Outcome.ForeignFollowers) > 0:
		// The last primary has voted, or its vote would change nothing.
	case leaderless && len(n.Outcome.Diverged)+len(n.Outcome.OtherSystem) > 0:
		// In this case and the next no node is nominated anyway. The status names the node whose return ends the wait,
		// so that it does not ask for an administrator.
		return v.wait(n, node, fmt.Sprintf("%s was the primary, and no node that voted has the cluster's data", node))
	case leaderless && slices.ContainsFunc(v.Votes, func(o Vote) bool { return o.Inconsistent }):
		return v.wait(n, node, fmt.Sprintf("%s was the primary, and has the WAL that makes a standby consistent", node))
	case !v.WaitForLastPrimary:
		// The time for the last primary has run out, and the votes decide.
	case proved && (!member || v.LastPrimaryStaysDown):
		// The last primary is not about to start, and the votes prove that every acknowledged commit is there. Example:
		// Pacemaker is stopped on n1 while n3 is in standby mode. Corosync keeps n1 in the partition. Once n3 has given
		// its offline vote, a wait for n1 would only keep the clients out.
	case member:
		// The last primary may be about to start, so it is awaited even if the other votes would be enough.
		return v.wait(n, node, fmt.Sprintf("%s was the primary and has not started its instance yet", node))
	default:
		return v.wait(n, node, fmt.Sprintf("%s was the primary and is not in the partition", node))
	}
	return n
}

// wait returns a nomination that waits for node, in place of n.
func (v Vacancy) wait(n Nomination, node, why string) Nomination {
	w := []Wait{{Primary: node}}
	return Nomination{Awaits: w, Outcome: n.Outcome, Reason: StatusWaits.Text(node + ": " + why)}
}

// votes reports whether node has voted.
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
	q := Question{
		Candidate: votes[0], Others: votes[1:],
		Record: v.Record, Guard: v.Guard, Waiting: v.Waiting, Setup: v.Setup,
	}
	outcome := Decide(q)
	if n, found := q.ranked(outcome); found {
		return n
	}
	return Nomination{Node: outcome.Winner, Awaits: outcome.Awaits, Outcome: outcome, Reason: outcome.String()}
}

// rank turns a condition into a sort key: false comes first.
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
		// All members are standbys, and their primary may be elsewhere, with more WAL.
		return Nomination{Reason: fmt.Sprintf(
			"no node is promoted: there is no record of a primary, and none of %s was one; "+
				"promote the node with the right data by hand", list(v.Members))}
	case 1:
		if !v.Setup.mayBePrimary(primaries[0]) {
			break // another node takes over once it has the WAL of the former primary
		}
		reason := fmt.Sprintf("%s was the primary, and there is no record of another", primaries[0])
		return Nomination{Node: primaries[0], Reason: reason}
	}

	// Only the votes can tell which former primary is the later one. Example: n1 crashed as the primary on timeline 1,
	// and n2 replaced it on timeline 2. Both pg_control files show a primary. If n1 were nominated because it starts
	// first, the commits of n2 would be lost. So all former primaries are awaited while WaitForLastPrimary is set, and
	// at least one of them afterwards.
	var silent []string
	for _, node := range primaries {
		if !v.votes(node) {
			silent = append(silent, node)
		}
	}
	stillAwaited := len(silent) > 0 && v.WaitForLastPrimary
	noneHasVoted := len(silent) == len(primaries)
	if stillAwaited || noneHasVoted {
		return Nomination{Awaits: []Wait{{Of: silent, Short: len(silent)}}, Reason: StatusWaits.Text(
			fmt.Sprintf("%s: %s were primaries once, and their votes decide", list(silent), list(primaries)))}
	}
	return v.byVotes()
}

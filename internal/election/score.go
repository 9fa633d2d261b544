package election

import (
	"slices"
	"sort"

	"pgsqlms/internal/pg/wal"
)

// The promotion scores, the values PAF's administrators know from crm_mon. Pacemaker
// promotes the highest; a negative score is never promoted.
const (
	ScorePrimary      = 1001  // the primary itself
	ScoreBest         = 1000  // the standby furthest ahead; the next standbys get 990, 980, ...
	ScoreStep         = 10    // from one standby to the next
	ScoreFirstStart   = 1     // the former primary, while no node has a score yet
	ScoreNotReady     = -1    // connected, but still being set up, or lagging too far
	ScoreSuspended    = -2    // could be promoted, but an election waits for somebody's vote
	ScoreNotConnected = -1000 // does not replicate from this primary

	// ScoreBanned is Pacemaker's -INFINITY, which no location rule can outweigh. A node gets it when a switchover to it
	// was cancelled, or when it was chosen although another node has more WAL, and keeps it until it is seen streaming.
	// Otherwise Pacemaker would retry the administrator's constraint for it again and again: see atMost.
	ScoreBanned = -1_000_000

	// ScoreBannedSuspended equals ScoreBanned for Pacemaker, which knows nothing below -INFINITY. It tells the agent
	// that the node has enough WAL to be promoted, and that the election only waits for a vote.
	ScoreBannedSuspended = ScoreBanned - 1

	// ScoreNever is -INFINITY, too. It is for a standby that would have a positive score, but may not be the primary.
	ScoreNever = ScoreBanned - 2
)

// Standby is one connection in the primary's pg_stat_replication.
type Standby struct {
	Node    string  // its application_name
	Ready   bool    // streaming or catching up; not in state startup or backup
	Sync    bool    // synchronous, or in the quorum
	Written wal.LSN // its write LSN
}

// ScoreInput is the input of Scores: what the primary knows about its standbys.
type ScoreInput struct {
	Primary  string
	Current  wal.LSN        // the primary's current LSN
	MaxLag   uint64         // bytes a standby may lag before it may not be promoted, 0 for no limit
	Standbys []Standby      // all connected standbys, cluster nodes or not
	Nodes    []string       // the cluster's nodes; only they get a score
	Previous map[string]int // the current scores
	Kept     []string       // nodes that voted and have not had time to connect yet

	NeverPrimary []string       // nodes that may not be promoted
	Priority     map[string]int // comes before the amount of WAL
	Cascading    []string       // meant to stream from another standby: last among the nodes of their priority
}

// rankTolerance is how many bytes further ahead a standby must be to overtake another in the ranking. Under load the
// order changes at every monitor, and each score that is written makes Pacemaker compute a transition. The vote before
// a promotion compares exactly.
//
// So the tolerance costs no data. At worst a failover needs a second attempt.
const rankTolerance = 1 << 20

// Scores returns the promotion score of every node. The scores only choose Pacemaker's candidate; the election decides
// whether the candidate is promoted.
func Scores(input ScoreInput) map[string]int {
	scores := map[string]int{input.Primary: ScorePrimary}
	for _, node := range input.Nodes {
		if node == input.Primary {
			continue
		}
		scores[node] = input.atMost(node, ScoreNotConnected)
	}
	var ranked []string
	for _, standby := range order(input) {
		lagsTooFar := input.MaxLag > 0 && lag(input.Current, standby.Written) > input.MaxLag
		if !standby.Ready || lagsTooFar {
			scores[standby.Node] = input.atMost(standby.Node, ScoreNotReady)
			continue
		}
		if slices.Contains(input.NeverPrimary, standby.Node) {
			scores[standby.Node] = ScoreNever
			continue
		}
		ranked = append(ranked, standby.Node)
	}
	// The sorts are stable, so the last sort weighs most: first the priority, then streaming directly from the primary,
	// and then the amount of WAL.
	sort.SliceStable(ranked, func(i, j int) bool {
		return !slices.Contains(input.Cascading, ranked[i]) && slices.Contains(input.Cascading, ranked[j])
	})
	sort.SliceStable(ranked, func(i, j int) bool { return input.Priority[ranked[i]] > input.Priority[ranked[j]] })
	for i, node := range append(ranked, kept(input)...) {
		scores[node] = max(ScoreBest-i*ScoreStep, ScoreFirstStart)
	}
	return scores
}

// atMost returns score for a node that may not be promoted, unless the node is banned: a ban stays until the node
// streams.
//
// Example: an administrator moves the primary's role from n1 to n2. n2 lacks WAL, so the switchover is cancelled, and
// n2 is banned. The constraint of the move stays, and outweighs any finite score. If n2 got ScoreNotConnected now,
// Pacemaker would demote the healthy n1 again.
//
// ScoreNotConnected is finite so that an administrator can still have a standby promoted by a rule if it is merely not
// connected.
func (input ScoreInput) atMost(node string, score int) int {
	if input.Previous[node] <= ScoreBanned && input.Previous[node] != ScoreNever {
		return ScoreBanned
	}
	return score
}

// kept returns the nodes of Kept whose standbys are not ready yet, ordered by score. It leaves out the nodes that could
// not be promoted before either.
//
// Example: n2 is promoted, and n3 needs some seconds to connect to it. If n3 got a negative score meanwhile and n2 were
// lost, Pacemaker would have no candidate.
func kept(input ScoreInput) []string {
	var nodes []string
	for _, node := range input.Kept {
		isOtherNode := node != input.Primary && slices.Contains(input.Nodes, node)
		ready := slices.ContainsFunc(input.Standbys, func(s Standby) bool { return s.Node == node && s.Ready })
		wasPromotable := input.Previous[node] >= 0 || input.Previous[node] == ScoreSuspended
		promotable := wasPromotable && !slices.Contains(input.NeverPrimary, node)
		if isOtherNode && !ready && promotable {
			nodes = append(nodes, node)
		}
	}
	sort.SliceStable(nodes, func(i, j int) bool { return input.Previous[nodes[i]] > input.Previous[nodes[j]] })
	return nodes
}

// order returns the standbys, the furthest ahead first. Among standbys within the same rankTolerance bytes, the
// synchronous standbys come first, and then the current scores decide.
func order(input ScoreInput) []Standby {
	standbys := onePerNode(input)
	head := wal.LSN(0)
	for _, standby := range standbys {
		head = max(head, standby.Written)
	}
	sort.SliceStable(standbys, func(i, j int) bool {
		a, b := standbys[i], standbys[j]
		if lagA, lagB := lag(head, a.Written)/rankTolerance, lag(head, b.Written)/rankTolerance; lagA != lagB {
			return lagA < lagB
		}
		if a.Sync != b.Sync {
			return a.Sync
		}
		if scoreA, scoreB := input.Previous[a.Node], input.Previous[b.Node]; scoreA != scoreB {
			return scoreA > scoreB
		}
		return a.Node < b.Node
	})
	return standbys
}

// onePerNode returns each node's best connection. A standby whose name is no cluster node's, or is the primary's own,
// is left out.
//
// Example: the connection of n2 breaks, and n2 connects again. Its old row stays in pg_stat_replication until
// wal_sender_timeout, and would make n2 seem to lag.
func onePerNode(input ScoreInput) []Standby {
	best := map[string]Standby{}
	for _, standby := range input.Standbys {
		isOtherNode := slices.Contains(input.Nodes, standby.Node) && standby.Node != input.Primary
		old, seen := best[standby.Node]
		isBestSoFar := !seen || better(standby, old)
		if isOtherNode && isBestSoFar {
			best[standby.Node] = standby
		}
	}
	standbys := make([]Standby, 0, len(best))
	for _, standby := range best {
		standbys = append(standbys, standby)
	}
	return standbys
}

func better(a, b Standby) bool {
	if a.Ready != b.Ready {
		return a.Ready
	}
	return a.Written > b.Written
}

func lag(head, at wal.LSN) uint64 {
	if at >= head {
		return 0
	}
	return uint64(head - at)
}

// MayLackWAL reports whether the nominee's last score keeps it from being promoted without a person. With asynchronous
// replication or with maxlag, a standby that lagged is promoted only if it is proved to lack nothing.
//
// Example: replication is asynchronous, and n2 and n3 have not streamed for an hour. n1 is lost. A nomination would
// lose that hour, although n1 may be back in a minute.
func (n Nomination) MayLackWAL(record *Record, score int, maxLag uint64) bool {
	limited := maxLag > 0 || record != nil && (!record.Synchronous() || record.Lowered != "")
	return n.Node != "" && limited && Lagged(score) && !n.Outcome.Settled && !n.isLastPrimary(record)
}

// isLastPrimary reports whether the nominee is the record's node, and has all WAL of the nodes whose promotion began
// since.
//
// Example: n2 is promoted in place of n1, and crashes before the record says so. n1 has followed n2, and both vote the
// same position. n1 is nominated, and still has the score from when it was stopped.
func (n Nomination) isLastPrimary(record *Record) bool {
	o := n.Outcome
	mayHaveMore := func(node string) bool {
		return !containsName(o.votes, node) || containsName(o.Doubted, node) || len(o.Ahead)+len(o.Diverged) > 0
	}
	return record.promotedLastOf(n.Node, mayHaveMore)
}

// Lagged reports whether a score says that the standby may lack WAL: it lagged, was not connected, or has not streamed
// since its promotion was refused. The scores of an election that waits say nothing of the kind.
func Lagged(score int) bool {
	return score == ScoreNotReady || score == ScoreNotConnected || score == ScoreBanned
}

package election

import (
	"slices"
	"sort"

	"pgsqlms/internal/wal"
)

// The promotion scores, the values PAF's administrators know from crm_mon. Pacemaker
// promotes the highest; a negative score is never promoted.
const (
	ScorePrimary      = 1001  // the primary itself
	ScoreBest         = 1000  // the standby furthest ahead; the next ones 990, 980, ...
	ScoreStep         = 10    //
	ScoreFirstStart   = 1     // the former primary, while no node has a score yet
	ScoreNotReady     = -1    // connected, but still being set up, or lagging too far
	ScoreSuspended    = -2    // could be promoted, but an election waits for somebody's vote
	ScoreNotConnected = -1000 // does not replicate from this primary

	// ScoreBanned is Pacemaker's -INFINITY, which no location rule can outweigh. A node gets it when a switchover to it
	// was cancelled, or when it was chosen although another node has more WAL, and keeps it until it is seen streaming.
	// Otherwise Pacemaker would retry the administrator's constraint for it again and again.
	ScoreBanned = -1_000_000

	// ScoreBannedSuspended equals ScoreBanned for Pacemaker, which knows nothing below -INFINITY. It tells the agent that the
	// node has enough WAL to be promoted, and that the election only waits for a vote.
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
	Cascading    []string       // meant to stream from another standby: last among those of their priority
}

// rankTolerance is how many bytes further ahead a standby must be to overtake another in the ranking. Under load the order
// changes at every monitor, and each score that is written makes Pacemaker compute a transition. The vote before a
// promotion compares exactly.
const rankTolerance = 1 << 20

// Scores returns the promotion score of every node.
func Scores(s ScoreInput) map[string]int {
	scores := map[string]int{s.Primary: ScorePrimary}
	for _, node := range s.Nodes {
		if node == s.Primary {
			continue
		}
		scores[node] = s.atMost(node, ScoreNotConnected)
	}
	var ranked []string
	for _, standby := range order(s) {
		if !standby.Ready || s.MaxLag > 0 && lag(s.Current, standby.Written) > s.MaxLag {
			scores[standby.Node] = s.atMost(standby.Node, ScoreNotReady)
			continue
		}
		if slices.Contains(s.NeverPrimary, standby.Node) {
			scores[standby.Node] = ScoreNever
			continue
		}
		ranked = append(ranked, standby.Node)
	}
	sort.SliceStable(ranked, func(i, j int) bool {
		return !slices.Contains(s.Cascading, ranked[i]) && slices.Contains(s.Cascading, ranked[j])
	})
	sort.SliceStable(ranked, func(i, j int) bool { return s.Priority[ranked[i]] > s.Priority[ranked[j]] })
	for i, node := range append(ranked, kept(s)...) {
		scores[node] = max(ScoreBest-i*ScoreStep, ScoreFirstStart)
	}
	return scores
}

// atMost returns score for a node that may not be promoted, unless the node is banned: a ban stays.
func (s ScoreInput) atMost(node string, score int) int {
	if s.Previous[node] <= ScoreBanned && s.Previous[node] != ScoreNever {
		return ScoreBanned
	}
	return score
}

// kept returns the nodes of Kept whose standbys are not ready yet, ordered by score. It leaves out those that could not be
// promoted before either.
func kept(s ScoreInput) []string {
	var nodes []string
	for _, node := range s.Kept {
		ready := slices.ContainsFunc(s.Standbys, func(b Standby) bool { return b.Node == node && b.Ready })
		promotable := (s.Previous[node] >= 0 || s.Previous[node] == ScoreSuspended) && !slices.Contains(s.NeverPrimary, node)
		if node != s.Primary && slices.Contains(s.Nodes, node) && !ready && promotable {
			nodes = append(nodes, node)
		}
	}
	sort.SliceStable(nodes, func(i, j int) bool { return s.Previous[nodes[i]] > s.Previous[nodes[j]] })
	return nodes
}

// order returns the standbys, the furthest ahead first. Among those within the same rankTolerance bytes, synchronous ones
// come first, and then the current scores decide.
func order(s ScoreInput) []Standby {
	standbys := onePerNode(s)
	head := wal.LSN(0)
	for _, b := range standbys {
		head = max(head, b.Written)
	}
	sort.SliceStable(standbys, func(i, j int) bool {
		a, b := standbys[i], standbys[j]
		if x, y := lag(head, a.Written)/rankTolerance, lag(head, b.Written)/rankTolerance; x != y {
			return x < y
		}
		if a.Sync != b.Sync {
			return a.Sync
		}
		if p, q := s.Previous[a.Node], s.Previous[b.Node]; p != q {
			return p > q
		}
		return a.Node < b.Node
	})
	return standbys
}

// onePerNode returns each node's best connection. After a connection breaks, its row stays until wal_sender_timeout. A
// standby whose name is no cluster node's, or is the primary's own, is left out.
func onePerNode(s ScoreInput) []Standby {
	best := map[string]Standby{}
	for _, b := range s.Standbys {
		old, seen := best[b.Node]
		if slices.Contains(s.Nodes, b.Node) && b.Node != s.Primary && (!seen || better(b, old)) {
			best[b.Node] = b
		}
	}
	standbys := make([]Standby, 0, len(best))
	for _, b := range best {
		standbys = append(standbys, b)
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

package journal

import (
	"time"

	"pgsqlms/internal/pg/wal"
)

// Entry is one action of the agent on this node. Its JSON is one line of the journal. A newer agent may add fields, and
// unknown ones are ignored.
type Entry struct {
	Time   time.Time     `json:"time"`            // when it began
	Took   time.Duration `json:"took"`            // in nanoseconds
	Node   string        `json:"node,omitempty"`  // empty if the action was run by hand
	Action string        `json:"action"`          // as in promote
	Phase  string        `json:"phase,omitempty"` // of a notification, as in pre-promote
	Code   int           `json:"code"`            // the exit code
	Reason string        `json:"reason,omitempty"`
	Text   string        `json:"text,omitempty"` // the exit reason, for people
	Killed bool          `json:"killed,omitempty"`
	Begun  bool          `json:"begun,omitempty"` // written when the action began; its end is unknown

	// What Pacemaker does in the transition that a notification or a promotion belongs to.
	Demotes  []string `json:"demotes,omitempty"`
	Promotes []string `json:"promotes,omitempty"`
	Planned  bool     `json:"planned,omitempty"` // a switchover: the demoted node is neither stopped nor fenced

	Scores map[string]int `json:"scores,omitempty"` // the promotion scores of the nodes that had one

	Kind      string        `json:"kind,omitempty"`      // the kind of promotion, as in switchover
	EndOfWAL  *wal.Position `json:"held,omitempty"`      // this node's end of WAL
	Votes     []Vote        `json:"votes,omitempty"`     // from the other nodes
	Elected   *Elected      `json:"elected,omitempty"`   // the result of the election
	Nominated string        `json:"nominated,omitempty"` // the node that got the first promotion score
	Diverged  *Divergence   `json:"diverged,omitempty"`
	Record    string        `json:"record,omitempty"` // the cluster's record, if it was new to this node
	Repair    *Repair       `json:"repair,omitempty"`
}

// Vote is another node's end of WAL, as that node reported it.
type Vote struct {
	Node     string       `json:"node"`
	EndOfWAL wal.Position `json:"held"`
}

// Elected is the outcome of an election.
type Elected struct {
	Winner string `json:"winner,omitempty"` // empty if no node may be promoted yet
	Text   string `json:"text"`             // the whole outcome, for people
}

// End returns when the action ended.
func (e Entry) End() time.Time { return e.Time.Add(e.Took) }

// isBackground reports whether the entry comes from a background process, which runs concurrently with Pacemaker's
// actions.
func (e Entry) isBackground() bool { return e.Action == CauseAction || e.Action == CrashAction }

// Divergence is where this node's WAL diverged from the cluster's, and how many bytes it has beyond that.
type Divergence struct {
	Left  wal.Position `json:"left"`
	Bytes uint64       `json:"bytes"`
	Alone Alone        `json:"alone,omitempty"`
}

// CauseAction is the first argument of the background process that asks Pacemaker for the cause of a role change and
// for the promotion scores. It is not a Pacemaker action.
const CauseAction = "find-cause"

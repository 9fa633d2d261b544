package faults

import (
	"fmt"
	"strconv"
	"time"

	"pgsqlms/internal/commands/shared/writer"
	"pgsqlms/test/lab"
	"pgsqlms/test/workload"
)

// Invariant is one of those in docs/dev/faults.md.
type Invariant string

// The invariants.
const (
	I1 Invariant = "I1" // no acknowledged commit is lost
	I2 Invariant = "I2" // no two nodes acknowledge at the same time
	I3 Invariant = "I3" // the promoted node held the most among the voters
	I4 Invariant = "I4" // a diverged instance neither serves nor follows, and is seen
	I5 Invariant = "I5" // all nodes stream again without a person
	I6 Invariant = "I6" // clients write again as soon as the manual promises
	I7 Invariant = "I7" // no needless restart, failover or fencing
	I8 Invariant = "I8" // every refusal has its reason
	I9 Invariant = "I9" // a restore without options returns every row

	I10 Invariant = "I10" // commits wait for a standby after each promotion and restart
	I11 Invariant = "I11" // PostgreSQL does not panic
	I12 Invariant = "I12" // a trouble costs nothing that one PostgreSQL would keep
	I13 Invariant = "I13" // status does not say "all is well" while something is lost, or nobody can write
	I14 Invariant = "I14" // every node has the settings and rules that were last made on the primary
)

// Invariants are all of them, in order.
var Invariants = []Invariant{I1, I2, I3, I4, I5, I6, I7, I8, I9, I10, I11, I12, I13, I14}

// Breach is an invariant that did not hold. It is an error, so that a scenario can end with it.
type Breach struct {
	Invariant Invariant `json:"invariant"`
	Text      string    `json:"text"`
}

func (b Breach) Error() string { return string(b.Invariant) + ": " + b.Text }

// breach makes one.
func breach(i Invariant, format string, args ...any) Breach {
	return Breach{Invariant: i, Text: fmt.Sprintf(format, args...)}
}

// Evidence is all that is known after a fault. The invariants are checked on nothing else.
type Evidence struct {
	Mode     Mode
	Fault    time.Time   // when the first injection began
	Calm     time.Time   // when the last one was over
	Changes  []time.Time // when something was done to the cluster: the begin and the end of each injection
	Before   string      // who was primary
	After    string
	VIP      writer.History     // of the writer at the virtual IP
	All      writer.History     // of every writer, this one too
	Stored   map[int64]struct{} // which ids the primary has afterwards; nil if nobody could be asked
	Restored *Restored          // nil if there is no Stored to compare it with
	Work     workload.Verdict
	WorkErr  error              // why that is not known
	Logs     map[string]NodeLog // of each node, since the beginning
	Fencings []lab.Fencing      // since the beginning
	Copies   []Copy             // what the nodes hold that are the primary or stream from it, the primary first
	Diverged []Divergence       // nodes that could not follow
	Repairs  []Repair           // that the agents made
	Probes   []Probe            // whether commits wait
	Losses   []Loss             // what the troubles have cost
	Verdicts []Verdict          // of status, while nobody seemed to write
	Edits    Edits              // of the configuration
	Rejoined []string           // nodes on which the runner ran "pgsqlms rejoin"
	Started  int                // nodes whose Pacemaker had ended for good and was started by hand
	// a node may hear of its own fencing: it was frozen, boots within a second, or the device lied
	ToldLate bool
	Unread   []string      // why a node that was to be compared was not
	Whole    time.Duration // from the end of the injection until all nodes streamed
	WholeErr string        // what was missing when the wait was over; empty when all is well
	Ended    bool          // by a breach, before anybody waited for the nodes to stream
	Found    []Breach      // what the scenario itself found
	Remarks  []Breach      // the same, of what fails no run
}

// Copy is what a node's database holds, as far as it is compared.
type Copy struct {
	Node    string
	Rows    int64
	Sum     string // over all ids of the writers' table
	History string // of the timeline that the primary writes
}

// Divergence is a node that has left the primary's history.
type Divergence struct {
	Node  string
	Said  string // PostgreSQL's or the agent's own word for it
	Score string // its promotion score; empty when it has none
	// the attribute by which crm_mon -A shows it; empty when nothing does
	Shown string
	// Serves says that it still answered SQL when it was settled: what it shows then never was in the cluster's
	// database.
	Serves bool
}

// promotable reports whether the node has a promotion score that is not negative.
func (d Divergence) promotable() bool {
	score, err := strconv.Atoi(d.Score)
	return d.Score != "" && (err != nil || score >= 0)
}

// Finding is what a check came to.
type Finding struct {
	Invariant Invariant `json:"invariant"`
	Figure    string    `json:"figure"`
	Breaches  []Breach  `json:"breaches,omitempty"`
	// Remarks fail no run: a time budget that is exceeded, a needless restart, a failure without a reason.
	Remarks []string `json:"remarks,omitempty"`
	// Untested says that the run was to test the invariant and has not. That is neither a pass nor a breach.
	Untested bool `json:"untested,omitempty"`
}

func (f *Finding) remark(format string, args ...any) {
	f.Remarks = append(f.Remarks, fmt.Sprintf(format, args...))
}

func (f *Finding) breach(format string, args ...any) {
	f.Breaches = append(f.Breaches, breach(f.Invariant, format, args...))
}

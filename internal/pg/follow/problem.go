package follow

// Problem is why a node lacks a change. It has no value and no option of a rule, since agents publish its JSON.
type Problem struct {
	Cause Cause  `json:"cause"`
	What  string `json:"what,omitempty"` // the setting, the rule or the file
	Why   string `json:"why,omitempty"`
}

// Cause is the kind of a Problem.
type Cause string

// The causes.
const (
	Conflict  Cause = "conflict"  // the node has a value of its own
	Rejected  Cause = "rejected"  // the change has failed its trial, or a file cannot be changed
	Unfetched Cause = "unfetched" // no node has given it the change
)

// OwnMark is the comment by which a line belongs to its node.
const OwnMark = "# pgsqlms: own"

// String returns the problem for a person.
func (p Problem) String() string {
	switch p.Cause {
	case Conflict:
		return p.What + " was changed on the primary, and differs here"
	case Unfetched:
		return "the last changes could not be fetched: " + p.Why
	}
	return "the change of " + p.What + " is not made: " + p.Why
}

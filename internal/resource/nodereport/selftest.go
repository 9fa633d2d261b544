package nodereport

import (
	"slices"

	"pgsqlms/internal/pg/follow"
	"pgsqlms/internal/pg/readiness"
)

// SelfTest is the result of an agent's last test of its node.
type SelfTest struct {
	readiness.SelfTest
	Failure Failure `json:"failure,omitzero"` // if the test has followed one
	WALEnd  string  `json:"walEnd,omitempty"` // a wal.Position, in place of a test after all instances were stopped

	Unfollowed []follow.Problem `json:"unfollowed,omitempty"` // the primary's changes that it lacks
	KeepsHosts *bool            `json:"keepsHosts,omitempty"` // in primary_conninfo; nil if not known
}

// Failure is the whole exit reason of an action.
type Failure struct {
	Reason string `json:"reason,omitempty"` // its name
	Text   string `json:"text"`
	ToDo   string `json:"toDo,omitempty"`

	Tablespace string `json:"tablespace,omitempty"` // the directory without which the start was refused
}

// LibrariesLacking returns the sorted libraries that any node has, and one node is known to lack. The primary alone is
// no measure, because it may have been promoted without a library.
func LibrariesLacking(own readiness.SelfTest, all map[string]SelfTest) (lacking []string) {
	for _, other := range all {
		for _, name := range other.Libraries {
			if own.Libraries != nil && !slices.Contains(own.Libraries, name) {
				lacking = append(lacking, name)
			}
		}
	}
	slices.Sort(lacking)
	return slices.Compact(lacking)
}

// SelfTestAttribute returns the name of the private attribute that has a SelfTest.
func SelfTestAttribute(resource string) string { return "self-test-" + resource }

// String returns the value of that attribute.
func (t SelfTest) String() string { return encode(t) }

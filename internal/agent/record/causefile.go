package record

import (
	"time"

	"pgsqlms/internal/agent/state"
	"pgsqlms/internal/election"
)

// foundCause is why a node lost the promoted role.
type foundCause struct {
	From    string         `json:"from,omitempty"` // the old primary
	FoundAt time.Time      `json:"asked,omitzero"`
	Cause   election.Cause `json:"cause,omitempty"`
	Subject string         `json:"subject,omitempty"`
	Command string         `json:"command,omitempty"`

	HasSuccessor bool `json:"hasSuccessor,omitempty"` // the transition was to promote a node
}

// file returns the file that holds the last finding.
func (f *CauseFinder) file() state.File { return f.Dir.File("-cause.json") }

// readFinding returns the finding that Find saved last, or the zero value if there is none.
func (f *CauseFinder) readFinding() foundCause {
	var found foundCause
	if f.file().Read(&found) != nil {
		return foundCause{}
	}
	return found
}

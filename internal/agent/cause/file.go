package cause

import (
	"time"

	"pgsqlms/internal/agent/state"
	"pgsqlms/internal/election"
)

// roleCause is why a node's role was taken away.
type roleCause struct {
	From    string         `json:"from,omitempty"` // the node
	Asked   time.Time      `json:"asked,omitzero"`
	Cause   election.Cause `json:"cause,omitempty"`
	Subject string         `json:"subject,omitempty"`
}

// causes is the file with the cause.
func (ca *Finder) causes() state.File { return ca.dir.File("-cause.json") }

// foundCause is what that process has left, empty if it has found nothing.
func (ca *Finder) foundCause() roleCause {
	var found roleCause
	if ca.causes().Read(&found) != nil {
		return roleCause{}
	}
	return found
}

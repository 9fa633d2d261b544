package procedure

import (
	"time"

	"pgsqlms/internal/crm"
	"pgsqlms/metadata"
)

// ApplyWait is how long the running nodes get to apply a change. Pacemaker reloads them, or starts their monitors anew,
// at once.
const ApplyWait = 30 * time.Second

// StreamWait bounds the wait for a running standby to stream, in addition to its start timeout.
const StreamWait = 2 * time.Minute

// TimeoutOf returns the configured timeout of an operation, or else the one that the meta-data recommend.
func TimeoutOf(r crm.Resource, name string) (longest time.Duration) {
	for _, op := range r.Ops {
		if d, ok := crm.Duration(op.Timeout); ok && op.Name == name {
			longest = max(longest, d)
		}
	}
	if longest > 0 {
		return longest
	}
	for _, a := range metadata.Actions() {
		if a.Name == name {
			longest = max(longest, a.Timeout)
		}
	}
	return longest
}

// FollowerWait bounds the wait for colocated resources after the target is promoted: a stop and a start at Pacemaker's
// default timeout (20 s: Pacemaker Explained, "Operation Properties").
const FollowerWait = 2 * 20 * time.Second

// SwitchoverBound returns how long Pacemaker may take: the demotion and the promotion, each with its notifications, and
// the colocated resources.
func SwitchoverBound(r crm.Resource) time.Duration {
	notify := 2 * TimeoutOf(r, metadata.Notify)
	return TimeoutOf(r, metadata.Demote) + notify + TimeoutOf(r, metadata.Promote) + notify + FollowerWait
}

// The times of a switchover that are not derived from the resource's operations.
const (
	ProbeInterval = 200 * time.Millisecond // between two queries of PostgreSQL
	// how long Pacemaker must be idle after the constraint is removed; it reacts within a second
	QuietWait    = 2 * time.Second
	MarkInterval = 2 * time.Second // between two renewals of the target's attribute
	NoteMargin   = 2 * time.Minute // from the note of the constraint to its creation, at most
)

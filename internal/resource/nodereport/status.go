package nodereport

import (
	"context"
	"errors"
	"time"

	"pgsqlms/internal/crm"
	"pgsqlms/internal/pg/query"
	"pgsqlms/internal/pg/remote"
)

// Status is what is wrong with a node's instance.
type Status struct {
	// Text is for crm_mon, and for a reader that does not know Code. It begins with an election.StatusCode.
	Text string `json:"text"`

	Code    Code      `json:"code,omitempty"`
	Message string    `json:"message,omitempty"` // of the server or the operating system
	Nodes   []string  `json:"nodes,omitempty"`   // with AwaitsVotes
	Time    time.Time `json:"time,omitzero"`     // with the codes of a rebuild: when the attempt has ended
}

// Code says what the values of a Status mean.
type Code string

// The codes. New ones may be added, but none may change its meaning.
const (
	AwaitsVotes  Code = "awaits-votes"
	UnknownHost  Code = "unknown-host" // in primary_conninfo
	Unreachable  Code = "unreachable"
	LoginRefused Code = "login-refused"
	WALRemoved   Code = "wal-removed"
	SlotRefused  Code = "slot-refused"

	RepairGivenUp Code = "repair-given-up" // the automatic repair leaves the standby to a person

	RebuildRefused Code = "rebuild-refused" // after pgsqlms adopt: a person has to correct something on this node
	RebuildFailed  Code = "rebuild-failed"  // the next attempt may succeed
)

// CodeOfAnswer returns why a standby does not stream, from the result of pg.Instance.AskPrimary. It is empty for any
// other cause.
func CodeOfAnswer(up remote.Upstream, err error) Code {
	switch {
	case query.IsUnknownHost(err):
		return UnknownHost
	case query.IsTransient(err):
		return Unreachable
	case up.Cause.Removed():
		return WALRemoved
	case up.Cause.OfSlot():
		return SlotRefused
	case up.RefusedConnection():
		return LoginRefused
	}
	return ""
}

// StatusAttribute returns the name of the private attribute that has a Status.
func StatusAttribute(resource string) string { return "status-" + resource }

// StatusWriter has the agent of this node show a status. An empty text clears it.
type StatusWriter func(ctx context.Context, node, resource string, status Status) error

// Publisher is what Publish needs of Pacemaker.
type Publisher interface {
	SetPrivate(ctx context.Context, node, name, value string) error
	SetStatus(ctx context.Context, node, resource, text string) error
}

// Publish sets the attribute that crm_mon shows, and the private one if it has more to say. That one is never deleted;
// see Explaining.
func (s Status) Publish(ctx context.Context, to Publisher, node, resource string) error {
	if s.Code == "" && len(s.Text) < crm.MaxStatus {
		return to.SetStatus(ctx, node, resource, s.Text)
	}
	return errors.Join(to.SetStatus(ctx, node, resource, s.Text),
		to.SetPrivate(ctx, node, StatusAttribute(resource), encode(s)))
}

// Explaining returns s if it belongs to the text that crm_mon shows. Otherwise s is outdated or missing, and
// only that text is known.
func (s Status) Explaining(shown string) Status {
	if shown != "" && crm.ShownStatus(s.Text) == shown {
		return s
	}
	return Status{Text: crm.WithoutCutWord(shown, crm.MaxStatus)}
}

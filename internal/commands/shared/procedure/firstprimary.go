package procedure

import (
	"cmp"

	"pgsqlms/internal/commands/shared/diagnosis"
	"pgsqlms/internal/commands/shared/survey"
)

// FirstPrimary remembers the primary that a command saw before it began to wait. After a failover, the role must not
// move once more unless the administrator knows of that failover.
type FirstPrimary struct {
	node string // empty if there was no primary
	seen bool
}

// Note takes each survey of the command, and keeps the primary of the first one, even if a reload hides its role.
func (f *FirstPrimary) Note(found survey.Survey) {
	if !f.seen {
		f.node, f.seen = cmp.Or(found.PromotedNode(), found.PrimaryAwaitingMonitor()), true
	}
}

// Require adds an error to checks, and returns false, unless primary is the first primary.
func (f *FirstPrimary) Require(checks *diagnosis.Findings, primary, toDo string) bool {
	if primary != f.node {
		checks.Fail("primary", "", primary+" has become the primary while the command waited",
			"the primary that there was", toDo)
	}
	return primary == f.node
}

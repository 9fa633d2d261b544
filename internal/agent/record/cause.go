package record

import (
	"pgsqlms/internal/agent/action"
	"pgsqlms/internal/agent/score"
	"pgsqlms/internal/agent/state"
	"pgsqlms/internal/sys/background"
)

// CauseFinder finds out why the primary changes, for the cluster's record and the journal.
//
// Only Pacemaker knows the cause, and not for long: a constraint is removed again, and a node that rejoins has a new
// operation history. So Pacemaker is asked when the transition begins, before the demotion. Clients wait for that
// transition, so a background process asks while the old primary is shut down or fenced, and saves the answer for the
// new primary. On every node that process also writes the promotion scores to the journal, before the promotion changes
// them.
//
// CauseFinder owns the file -cause.json in the runtime directory.
type CauseFinder struct {
	action.Env
	Journal  *action.Journal
	Launcher *background.Launcher
	Dir      *state.Dir
	Scores   *score.Scorer
}

package cause

import (
	"pgsqlms/internal/agent/action"
	"pgsqlms/internal/agent/journal"
	"pgsqlms/internal/agent/score"
	"pgsqlms/internal/agent/state"
	"pgsqlms/internal/background"
)

// Finder asks Pacemaker for the cause while the transition runs, and adds it to the new primary's record.
type Finder struct {
	action.Env
	Journal  *journal.Journal
	Launcher *background.Launcher
	Dir      *state.Dir
	Scores   *score.Keeper
}

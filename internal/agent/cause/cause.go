package cause

import (
	"pgsqlms/internal/agent/action"
	"pgsqlms/internal/agent/journal"
	"pgsqlms/internal/agent/score"
	"pgsqlms/internal/agent/state"
	"pgsqlms/internal/background"
	"pgsqlms/internal/ocf"
)

// Finder asks Pacemaker for the cause while the transition runs, and adds it to the new primary's record.
type Finder struct {
	req      *action.Request
	log      *ocf.Logger
	crm      Cluster
	host     Host
	journal  *journal.Journal
	launcher *background.Launcher
	dir      *state.Dir
	scores   *score.Keeper
}

// New returns the Finder of one action.
func New(
	req *action.Request, log *ocf.Logger, crm Cluster, host Host, journal *journal.Journal, launcher *background.Launcher,
	dir *state.Dir, scores *score.Keeper,
) *Finder {
	return &Finder{
		req: req, log: log, crm: crm, host: host, journal: journal, launcher: launcher, dir: dir, scores: scores,
	}
}

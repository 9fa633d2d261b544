package setup

import (
	"context"

	"pgsqlms/internal/commands/shared/diagnosis"
	"pgsqlms/internal/pg/datadir"
	"pgsqlms/internal/pg/unlogged"
	"pgsqlms/internal/sys/maybe"
	"pgsqlms/internal/text/console"
)

// warnOfUnlogged says what becomes of the unlogged tables of an instance that init takes. Only a running one can name
// them.
func (p *initPlanner) warnOfUnlogged(ctx context.Context) {
	const check, manual = "unlogged", "docs/operations.md#unlogged-tables"
	fate := "init keeps the rows, but every switchover and failover empties"
	if unlogged.CheckVersion(p.DB) != nil {
		fate = "on this version of PostgreSQL, init empties"
		p.NoteEmptied(ctx)
	}
	if p.Data.postmaster != 0 {
		ctx, cancel := context.WithTimeout(ctx, connectWait)
		defer cancel()
		list := maybe.Of(unlogged.ListLocal(ctx, p.DB, nil))
		p.Checks = append(p.Checks, diagnosis.UnloggedOf(list).Findings(fate)...)
		return
	}
	switch exist, err := unlogged.Exist(ctx, p.DB); {
	case err != nil:
		p.Checks.Warn(check, "", "it is not known whether the instance has unlogged tables: "+console.FirstLine(err),
			"readable directories", manual)
	case !exist:
	case p.Data.Control.State == datadir.StateShutDown:
		p.Checks.Warn(check, "", fate+" the instance's unlogged tables", "none whose rows are needed",
			"to have them named, start PostgreSQL and run the command again")
	default:
		p.Checks.Warn(check, "",
			"the instance was not shut down cleanly, so its next start empties its unlogged tables, with or without "+
				"init", "a clean shutdown", manual)
	}
}

// NoteEmptied is for a plan that empties the instance's unlogged tables. It notes that as the plan's loss, unless they
// are known to have no rows.
func (p *Planner) NoteEmptied(ctx context.Context) {
	if filled, err := unlogged.HaveRows(ctx, p.DB); filled || err != nil {
		p.Loss = "the rows of the unlogged tables in " + p.Layout.DataDir
	}
}

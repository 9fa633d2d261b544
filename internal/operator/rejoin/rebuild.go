package rejoin

import (
	"context"

	"pgsqlms/internal/console"
	"pgsqlms/internal/election"
	"pgsqlms/internal/ocf"
	"pgsqlms/internal/operator/cli"
)

// Join replaces this node's data by a clone of the primary, and lifts the ban of `pgsqlms adopt`.
type Join func(context.Context, *cli.Call) error

// rebuild makes one attempt at the join that adopt has ordered. After a failure, the primary's agent has this node probed again.
func (r *repairer) rebuild(ctx context.Context, found repairSurvey) cli.ExitCode {
	found.lock.release()
	r.setStatus(ctx, found, election.StatusRepair.Text(" since "+console.Time(r.c.Now())+" (clone)"))
	r.c.Resource = r.resource
	if err := r.join(ctx, r.c); err != nil {
		r.setStatus(ctx, found, "not rebuilt: "+console.FirstLine(err)+ocf.HelpMark+"pgsqlms join --discard-data on this node")
		return cli.ExitWrong
	}
	r.setStatus(ctx, found, "")
	return cli.ExitWell
}

package rejoin

import (
	"context"
	"errors"

	"pgsqlms/internal/commands/shared/cli"
	"pgsqlms/internal/commands/shared/procedure"
	"pgsqlms/internal/election"
	"pgsqlms/internal/ocf"
	"pgsqlms/internal/resource/nodereport"
	"pgsqlms/internal/text/console"
)

// Join replaces this node's data by a clone of the primary, and lifts the ban of `pgsqlms adopt`.
type Join func(context.Context, *cli.Call) error

// rebuild makes one attempt at the join that adopt has ordered. After a failure, the primary's agent has this node
// probed again.
func (r *repairer) rebuild(ctx context.Context, found repairSurvey) cli.ExitCode {
	found.lock.release()
	r.setStatus(ctx, found, election.StatusRepair.Text(" since "+console.Time(r.c.Now())+" (clone)"))
	r.c.Resource = r.resource
	if err := r.join(ctx, r.c); err != nil {
		status := nodereport.Status{Code: nodereport.RebuildFailed, Time: r.c.Now(),
			Text: "not rebuilt: " + console.FirstLine(err) + ocf.HelpMark +
				"pgsqlms join --discard-data on this node, which says what to correct, and asks before it deletes " +
				"the old data"}
		if errors.As(err, &procedure.Refusal{}) {
			status.Code = nodereport.RebuildRefused
		}
		r.publish(ctx, found, status)
		return cli.ExitWrong
	}
	r.setStatus(ctx, found, "")
	return cli.ExitWell
}

package procedure

import (
	"context"
	"time"

	"pgsqlms/internal/commands/shared/cli"
	"pgsqlms/internal/commands/shared/diagnosis"
	"pgsqlms/internal/text/console"
)

// passingWait is how long a command waits for an obstacle that ends without a person. It covers the fencing by a
// watchdog, a start, and two monitors at PAF's intervals.
const passingWait = time.Minute

// passingAnswers lengthens that wait on a slow machine, to this multiple of --query-timeout.
const passingAnswers = 10

// AwaitPassing plans again for as long as the plan has an obstacle that ends without a person, and for passingWait at
// most, even if the command plans again after its prompt. plan returns that obstacle; empty if there is none. A dry run
// does not wait.
func (r *Runner) AwaitPassing(ctx context.Context, dryRun bool, plan func() (obstacle string)) {
	for obstacle := plan(); obstacle != "" && !dryRun && ctx.Err() == nil; obstacle = plan() {
		if r.passingUntil.IsZero() {
			wait := max(passingWait, cli.Slowness(ctx, passingAnswers))
			r.passingUntil = time.Now().Add(wait)
			r.Call.Say("waits, for " + console.Duration(wait) + " at most: " + obstacle)
		}
		if !time.Now().Before(r.passingUntil) {
			return
		}
		r.Pause(ctx)
	}
}

// PassingObstacle returns what Pacemaker is about to end: the lack of a DC, or the fencing of a lost node. It is empty
// for neither.
func PassingObstacle(d *diagnosis.Diagnosis) string {
	switch {
	case !d.Live() || d.InMaintenanceMode():
	case d.State.DC == "":
		return "the nodes have not elected a DC yet"
	case d.AwaitsFencing():
		return "a lost node is not fenced yet"
	}
	return ""
}

package procedure

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"pgsqlms/internal/commands/shared/cli"
	"pgsqlms/internal/commands/shared/diagnosis"
	"pgsqlms/internal/commands/shared/survey"
	"pgsqlms/internal/sys/runner"
	"pgsqlms/internal/text/console"
)

// blockers are the conditions under which Pacemaker would not carry out a change, or might lose it.
var blockers = []diagnosis.Code{
	"pacemaker-silent", "cib-unknown", "no-coordinator", "no-quorum", "no-quorum-ignored", "maintenance-mode",
	"resource-unmanaged", "not-promotable", "instance-unknown", diagnosis.NodeLost, diagnosis.TwoPrimaries,
}

// IsBlocker reports whether a case is one of the blockers.
func IsBlocker(one diagnosis.Case) bool { return slices.Contains(blockers, one.Code) }

// RefuseFor adds an error to a plan's checks for each case.
func RefuseFor(checks *diagnosis.Findings, check string, cases []diagnosis.Case) {
	for _, one := range cases {
		checks.Fail(check, one.Node, one.Found, one.Expected, one.ToDo)
	}
}

// Step is one part of a procedure.
type Step func(context.Context) error

// Change makes changes in Pacemaker, up to the first error. An interrupt does not end them, so that it is known what
// was done.
func Change(ctx context.Context, changes ...Step) error {
	for _, change := range changes {
		bounded, cancel := runner.WithTimeout(context.WithoutCancel(ctx), cli.ConstraintWait)
		err := change(bounded)
		cancel()
		if err != nil {
			return err
		}
	}
	return nil
}

// AwaitCluster waits until check finds nothing missing in a survey. what says what has not happened otherwise.
func (r *Runner) AwaitCluster(
	ctx context.Context, s survey.Surveyor, bound time.Duration, what string,
	check func(context.Context, *diagnosis.Diagnosis) (missing, fatal error),
) error {
	last := ErrNotYet
	missing, fatal := r.Await(ctx, bound, func(ctx context.Context) (missing, fatal error) {
		found, err := s.Look(ctx, r.Call.Now())
		if missing = cmp.Or(err, found.StateErr, found.LiveCIBErr); missing == nil {
			missing, fatal = check(ctx, diagnosis.Of(found))
		}
		if ctx.Err() != nil { // the survey is incomplete
			return last, nil
		}
		last = cmp.Or(missing, last)
		return missing, fatal
	})
	if missing != nil {
		return fmt.Errorf("%s within %s: %w", what, console.Duration(bound), missing)
	}
	return fatal
}

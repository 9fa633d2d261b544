package operator

import (
	"context"

	"pgsqlms/internal/survey"
	"pgsqlms/metadata"
)

// internalCommands are started by Pacemaker, systemd or this program, each as the user that it needs.
var internalCommands = []string{"alert", "http", keepPoolsName, metadata.RepairProcess}

// withRights wraps an action so that it refuses a user who lacks the rights for a complete survey.
func withRights(run action) action {
	return func(ctx context.Context, c *call) (ExitCode, error) {
		switch err := survey.NewSurveyor(c.Environ, c.resource).MayLook(ctx, c.uid()); {
		case err == nil:
			return run(ctx, c)
		case c.output == outputNagios:
			return c.nagiosUnknown(err), nil
		default:
			return ExitUnknown, err
		}
	}
}

package operator

import (
	"cmp"
	"context"
	"slices"

	"pgsqlms/internal/survey"
	"pgsqlms/metadata"
)

// internalCommands are started by Pacemaker, systemd or this program, each as the user that it needs.
var internalCommands = []string{"alert", "http", keepPoolsName, metadata.RepairProcess}

// pacemakerCommands answer from what Pacemaker knows if PostgreSQL cannot be asked. Alert hooks run them, as hacluster.
var pacemakerCommands = []string{"history", "explain"}

// needsRights reports whether a command refuses a user who cannot ask PostgreSQL.
func needsRights(name string) bool {
	return !slices.Contains(internalCommands, name) && !slices.Contains(pacemakerCommands, name)
}

// withRights wraps an action so that it refuses a user who lacks the rights for a complete survey.
func withRights(run action) action {
	return func(ctx context.Context, c *call) (ExitCode, error) {
		switch err := survey.NewSurveyor(c.Environ, c.resource).MayLook(ctx, c.uid()); {
		case err == nil:
			return run(ctx, c)
		case c.output == outputNagios:
			return c.nagiosUnknown(err), nil
		case c.name == "status" && c.output == outputJSON: // a hook can read the roles in it, which are Pacemaker's
			_, runErr := run(ctx, c)
			return ExitUnknown, cmp.Or(runErr, err)
		default:
			return ExitUnknown, err
		}
	}
}

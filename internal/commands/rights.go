package commands

import (
	"cmp"
	"context"
	"slices"

	"pgsqlms/internal/commands/shared/cli"
	"pgsqlms/internal/commands/shared/poolpause"
	"pgsqlms/internal/commands/shared/survey"
	"pgsqlms/metadata"
)

// internalCommands are started by Pacemaker, systemd or this program, each as the user that it needs.
var internalCommands = []string{"alert", "http", poolpause.ProcessName, metadata.RepairProcess}

// pacemakerCommands answer from what Pacemaker knows if PostgreSQL cannot be asked. Alert hooks run them, as hacluster.
var pacemakerCommands = []string{"history", "explain"}

// needsRights reports whether a command refuses a user who cannot ask PostgreSQL.
func needsRights(name string) bool {
	return !slices.Contains(internalCommands, name) && !slices.Contains(pacemakerCommands, name)
}

// withRights wraps an action so that it refuses a user who lacks the rights for a complete survey.
func withRights(run cli.Action) cli.Action {
	return func(ctx context.Context, c *cli.Call) (cli.ExitCode, error) {
		switch err := survey.NewSurveyor(c.Environ, c.Resource).MayLook(ctx, c.UID()); {
		case err == nil:
			return run(ctx, c)
		case c.Output == cli.OutputNagios:
			return c.NagiosUnknown(err), nil
		case c.Name == "status" && c.Output == cli.OutputJSON: // a hook can read the roles in it, which are Pacemaker's
			_, runErr := run(ctx, c)
			return cli.ExitUnknown, cmp.Or(runErr, err)
		default:
			return cli.ExitUnknown, err
		}
	}
}

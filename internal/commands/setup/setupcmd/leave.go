package setupcmd

import (
	"context"

	"github.com/spf13/pflag"

	"pgsqlms/internal/commands/setup/leave"
	"pgsqlms/internal/commands/setup/local"
	"pgsqlms/internal/commands/setup/plan"
	"pgsqlms/internal/commands/shared/cli"
)

func LeaveCommand() cli.Command {
	return cli.Command{
		Name:    "leave",
		Purpose: "undo init and join: the primary becomes a single server under systemd",
		Effect: "Restarts the primary once, and clients cannot write meanwhile. No commit is lost. The standbys are " +
			"stopped and keep their data, so there is no failover afterwards.",
		Example: "pgsqlms leave --dry-run    # every file and command, and nothing is done\n" +
			"pgsqlms leave              # on the primary; later on the other nodes, to clean them up\n",
		Setup: func(f *pflag.FlagSet) cli.Action {
			var s setupFlags
			s.Flags(f, "print every file and command, and do nothing")
			return func(ctx context.Context, c *cli.Call) (cli.ExitCode, error) {
				return runSetup(ctx, c, &s, func(ctx context.Context, m local.Machine) (plan.Plan,
					error) {
					return leave.Plan(ctx, m, c.Resource)
				})
			}
		},
	}
}

package failover

import (
	"context"

	"github.com/spf13/pflag"

	"pgsqlms/internal/commands/shared/cli"
	"pgsqlms/internal/commands/shared/procedure"
	"pgsqlms/internal/commands/shared/survey"
)

type options struct {
	procedure.Consent
	node string // empty for the best one
}

func Command() cli.Command {
	return cli.Command{
		Name:    "failover",
		Purpose: "promote a standby although the election waits for lost nodes",
		Effect: "With --allow-data-loss, the command promotes a standby without waiting for the missing nodes. " +
			"Commits that exist only on those nodes are lost, even acknowledged ones. Without that flag, the command " +
			"only shows what may be lost.",
		Args: " [NODE]",
		Example: "pgsqlms failover                    # which nodes are awaited, and what may be lost\n" +
			"pgsqlms failover --allow-data-loss  # promote the standby with the most WAL\n",
		Setup: func(f *pflag.FlagSet) cli.Action {
			var o options
			o.Flags(f, "check, say what would be done, and do nothing")
			o.LossFlag(f, "give up the commits that only the awaited nodes have")
			return func(ctx context.Context, c *cli.Call) (cli.ExitCode, error) { return run(ctx, c, o) }
		},
	}
}

func run(ctx context.Context, c *cli.Call, o options) (cli.ExitCode, error) {
	if len(c.Operands) > 1 {
		return cli.ExitUsage, cli.Usagef("takes one node at most, found %q", c.Operands[1])
	}
	if len(c.Operands) == 1 {
		if o.node = c.Operands[0]; o.node == "" {
			return cli.ExitUsage, cli.Usagef("found an empty argument, expected the name of a node")
		}
	}
	if err := o.Validate(c); err != nil && o.AllowLoss { // without that flag, no question is asked
		return cli.ExitUsage, err
	}
	return procedure.Run(ctx, c, o.Consent, &forcer{
		Runner: procedure.NewRunner(c), s: survey.NewSurveyor(c.Environ, c.Resource), o: o,
	})
}

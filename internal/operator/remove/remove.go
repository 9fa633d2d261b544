package remove

import (
	"context"

	"github.com/spf13/pflag"

	"pgsqlms/internal/operator/cli"
	"pgsqlms/internal/operator/procedure"
	"pgsqlms/internal/survey"
)

func Command() cli.Command {
	return cli.Command{
		Name:    "remove",
		Purpose: "take a standby or a dead node out of the replication",
		Effect: "Stops the node's standby, and takes it out of the synchronous standbys and the replication slots. Its data stays, and " +
			"the primary keeps running. The command prints the pcs commands that remove the node itself.",
		Args: " NODE",
		Example: "pgsqlms remove n3 --dry-run   # the checks, the steps, and the pcs commands that follow\n" +
			"pgsqlms remove n3             # on another node; the data on n3 stays\n",
		Setup: func(f *pflag.FlagSet) cli.Action {
			var consent procedure.Consent
			consent.Flags(f, "check, say what would be done, and do nothing")
			return func(ctx context.Context, c *cli.Call) (cli.ExitCode, error) {
				if len(c.Operands) != 1 {
					return cli.ExitUsage, cli.Usagef("found %d arguments, expected the name of one node", len(c.Operands))
				}
				if err := consent.Validate(c); err != nil {
					return cli.ExitUsage, err
				}
				r := &remover{Runner: procedure.NewRunner(c), s: survey.NewSurveyor(c.Environ, c.Resource)}
				r.v.Node, r.v.DryRun = c.Operands[0], consent.DryRun
				return procedure.Run(ctx, c, consent, r)
			}
		},
	}
}

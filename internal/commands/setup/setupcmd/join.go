package setupcmd

import (
	"context"

	"github.com/spf13/pflag"

	"pgsqlms/internal/commands/setup"
	"pgsqlms/internal/commands/setup/local"
	"pgsqlms/internal/commands/setup/plan"
	"pgsqlms/internal/commands/shared/cli"
	"pgsqlms/internal/commands/shared/procedure"
)

func JoinCommand() cli.Command {
	return cli.Command{
		Name:    "join",
		Purpose: "on each further node, at any time: clone the primary, and run a standby",
		Effect: "Copies the primary's configuration and data to this node. The primary keeps running. An instance " +
			"with user data is replaced only with --discard-data.",
		Example: "pgsqlms join --dry-run         # every file and command, and nothing is done\n" +
			"pgsqlms join                   # asks first; refuses to replace an instance with user data\n" +
			"pgsqlms join --discard-data    # deletes this node's own databases\n",
		Setup: func(f *pflag.FlagSet) cli.Action {
			var s setupFlags
			var o setup.JoinOptions
			s.declare(f)
			f.BoolVar(&o.DiscardData, "discard-data", false, "delete this node's instance even if it has user data")
			f.BoolVar(&o.FromBackup, "from-backup", false,
				"start from the last backup of pgBackRest or Barman, not from the primary")
			procedure.RateFlag(f, &o.MaxRate)
			f.Func("user", "`superuser` to read the configuration of a primary that init did not set up; "+
				"by default postgres",
				func(text string) error {
					if o.User = text; text == "" || !isPrintable(text) {
						return expected("the name of a role")
					}
					return nil
				})
			return func(ctx context.Context, c *cli.Call) (cli.ExitCode, error) {
				if err := procedure.CheckRate(o.MaxRate, o.FromBackup); err != nil {
					return cli.ExitUsage, err
				}
				return runSetup(ctx, c, &s, func(ctx context.Context, m local.Machine) (plan.Plan, error) {
					o.Resource, o.Clients, o.Password = c.Resource, s.clients, s.password
					return setup.Join(ctx, m, o)
				})
			}
		},
	}
}

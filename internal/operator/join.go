package operator

import (
	"context"

	"github.com/spf13/pflag"

	"pgsqlms/internal/setup"
)

func joinCommand() subcommand {
	return subcommand{
		name:    "join",
		purpose: "on each other node, also later: clone the primary, and run a standby",
		example: "pgsqlms join --dry-run         # every file and command, and nothing is done\n" +
			"pgsqlms join                   # asks first; refuses to replace an instance with user data\n" +
			"pgsqlms join --discard-data    # deletes this node's own databases\n",
		setup: func(f *pflag.FlagSet) action {
			var s setupFlags
			var o setup.JoinOptions
			s.declare(f)
			f.BoolVar(&o.DiscardData, "discard-data", false, "delete this node's instance even if it has user data")
			f.Func("user", "`superuser` that reads the configuration of a cluster made by hand; postgres by default", func(text string) error {
				if o.User = text; text == "" || !isPrintable(text) {
					return expected("the name of a role")
				}
				return nil
			})
			return func(ctx context.Context, c *call) (ExitCode, error) {
				return runSetup(ctx, c, &s, func(ctx context.Context, m setup.Machine) (setup.Plan, error) {
					o.Resource, o.Clients, o.Password = c.resource, s.clients, s.password
					return setup.Join(ctx, m, o)
				})
			}
		},
	}
}

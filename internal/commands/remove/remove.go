package remove

import (
	"context"

	"github.com/spf13/pflag"

	"pgsqlms/internal/commands/shared/cli"
	"pgsqlms/internal/commands/shared/procedure"
	"pgsqlms/internal/commands/shared/survey"
)

// future is what becomes of the node's machine.
type future int

const (
	leaves   future = iota // it leaves Corosync and Pacemaker
	replaced               // a new machine takes its name and addresses
	stays                  // it goes on counting for the quorum
)

type options struct {
	procedure.Consent
	future future
}

func Command() cli.Command {
	return cli.Command{
		Name:    "remove",
		Purpose: "take a standby or a dead node out of the replication",
		Effect: "Stops the node's standby, takes it out of the synchronous standbys, and drops its replication " +
			"slots. The node keeps its data, and the primary keeps running. The command prints the pcs commands that " +
			"remove or replace the node itself. With --replace, the command also deletes the node from the local " +
			"corosync.conf, and keeps a copy of that file.",
		Args: " NODE",
		Example: "pgsqlms remove n3 --dry-run   # the checks, the steps, and the pcs commands that follow\n" +
			"pgsqlms remove n3             # on another node; the data on n3 stays\n" +
			"pgsqlms remove n3 --replace   # n3 is lost for good, and a new machine is ready\n",
		Setup: func(f *pflag.FlagSet) cli.Action {
			var o options
			o.Flags(f, "check, say what would be done, and do nothing")
			replace := f.Bool("replace", false, "prepare for a new machine that takes the dead node's name and "+
				"addresses")
			keep := f.Bool("keep-node", false, "keep the machine in Pacemaker, as a quorum-only node")
			return func(ctx context.Context, c *cli.Call) (cli.ExitCode, error) {
				if len(c.Operands) != 1 {
					return cli.ExitUsage,
						cli.Usagef("found %d arguments, expected the name of one node", len(c.Operands))
				}
				switch {
				case *replace && *keep:
					return cli.ExitUsage, cli.Usagef("found --replace and --keep-node, expected one of them at most")
				case *replace:
					o.future = replaced
				case *keep:
					o.future = stays
				}
				if err := o.Validate(c); err != nil {
					return cli.ExitUsage, err
				}
				r := &remover{Runner: procedure.NewRunner(c), s: survey.NewSurveyor(c.Environ, c.Resource), o: o}
				r.v.Node, r.v.DryRun, r.v.future = c.Operands[0], o.DryRun, o.future
				return procedure.Run(ctx, c, o.Consent, r)
			}
		},
	}
}

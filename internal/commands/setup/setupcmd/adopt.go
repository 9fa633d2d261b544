package setupcmd

import (
	"context"
	"errors"
	"strings"

	"github.com/spf13/pflag"

	"pgsqlms/internal/commands/setup"
	"pgsqlms/internal/commands/setup/adopt"
	"pgsqlms/internal/commands/setup/local"
	"pgsqlms/internal/commands/setup/plan"
	"pgsqlms/internal/commands/shared/cli"
	"pgsqlms/internal/commands/shared/diagnosis"
	"pgsqlms/internal/commands/shared/procedure"
)

func AdoptCommand() cli.Command {
	return cli.Command{
		Name:    "adopt",
		Purpose: "after a restore or an upgrade: make this node's data the data of the cluster",
		Effect: "Promotes this node, whose clients then miss the commits that only other nodes have. Unless the " +
			"parameter repair is off, the other nodes delete their data and are re-cloned. Without --discard-data, " +
			"the last copy of those commits stays: the node with the most WAL keeps its data, and so does each node " +
			"that has diverged, or whose WAL is not known. With unlogged tables, the last primary does too. " +
			"A node also keeps its data if --keep names the node, if " +
			"an earlier adopt has kept its data, or if a constraint of yours keeps PostgreSQL off the node. " +
			"Clients cannot write until the promotion. If commits need a synchronous standby, they also wait until a " +
			"standby streams.",
		Example: "pgsqlms adopt                        # after a restore; one node keeps the later commits\n" +
			"pgsqlms adopt --keep n3              # n3 keeps its old data, and stays stopped\n" +
			"pgsqlms adopt --pgdata /srv/pg/17    # after pg_upgrade\n",
		Setup: func(f *pflag.FlagSet) cli.Action {
			var s setupFlags
			var o adopt.Options
			s.Flags(f, "print every file and command, and do nothing")
			s.LossFlag(f, "give up the rows of this node's unlogged tables, if it has to begin a new timeline")
			f.BoolVar(&o.DiscardData, "discard-data", false,
				"re-clone even the nodes that have the last copy of commits which this node lacks")
			f.Func("pgdata", "new data `directory`, for all nodes", directoryFlag(&o.DataDir))
			f.Func("bindir", "`directory` of PostgreSQL's binaries, if they are not the distribution's",
				directoryFlag(&o.BinDir))
			f.Func("keep", "`nodes` that keep their old data until you run join --discard-data there, as in n2,n3",
				func(text string) error {
					o.Keep = append(o.Keep, strings.Split(text, ",")...)
					return nil
				})
			return func(ctx context.Context, c *cli.Call) (cli.ExitCode, error) {
				return runSetup(ctx, c, &s, func(ctx context.Context, m local.Machine) (plan.Plan, error) {
					o.Resource = c.Resource
					return adopt.Plan(ctx, m, o)
				})
			}
		},
	}
}

// Rebuild runs the join that adopt has ordered for this node. The repair process calls it.
func Rebuild(ctx context.Context, c *cli.Call) error {
	lock, err := lockSetup()
	if err != nil {
		return err
	}
	defer lock.Close()
	p := newSetupProcedure(c, false, func(ctx context.Context) (plan.Plan, error) {
		return setup.Join(ctx, thisMachine(c), setup.JoinOptions{Resource: c.Resource, Rebuild: true})
	})
	p.v.command = "join"
	if code, err := procedure.Run(ctx, c, procedure.Consent{Yes: true}, p); err != nil || code == cli.ExitWell {
		return err
	}
	for _, found := range p.v.Checks {
		switch {
		case found.Level != diagnosis.LevelError:
		case setup.IsAboutOthers(found):
			return errors.New(found.Sentence())
		default:
			return procedure.Refusal{Text: found.Sentence()}
		}
	}
	return errors.New(p.v.Reason)
}

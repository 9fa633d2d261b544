package config

import (
	"context"

	"github.com/spf13/pflag"

	"pgsqlms/internal/commands/shared/cli"
	"pgsqlms/internal/commands/shared/procedure"
	"pgsqlms/internal/commands/shared/survey"
	"pgsqlms/internal/pg/settings"
)

func Command() cli.Command {
	return cli.Command{
		Name:    "config",
		Purpose: "show and change PostgreSQL's settings and pg_hba.conf on all nodes",
		Example: "pgsqlms config show                # what is set for all nodes, and what differs between them\n" +
			"pgsqlms config set work_mem=64MB   # also on a node that is down, when it returns\n" +
			"pgsqlms config unset work_mem      # back to each node's postgresql.conf\n",
		Nested: []cli.Command{{
			Name:    "show",
			Purpose: "show the settings for all nodes, and those that differ between them",
			Args:    " [NAME...]",
			Example: "pgsqlms config show                # what is set for all nodes, and what differs between them\n" +
				"pgsqlms config show work_mem       # one setting, on each node\n",
			Setup: func(*pflag.FlagSet) cli.Action { return showConfig },
		}, {
			Name:    "set",
			Purpose: "change settings on all nodes, including those that are down",
			Effect:  settingsEffect,
			Args:    " NAME=VALUE...",
			Example: "pgsqlms config set work_mem=64MB 'log_line_prefix=%m [%p] '\n" +
				"pgsqlms config set max_connections=200 --dry-run   # validate, and show each node's value\n",
			Setup: configSetup("setting", func(o *configOptions, args []string) (err error) {
				o.set, err = settings.FromWords(args)
				return err
			}),
		}, {
			Name:    "unset",
			Purpose: "remove settings for all nodes, so that each node's postgresql.conf applies again",
			Effect:  settingsEffect,
			Args:    " NAME...",
			Example: "pgsqlms config unset work_mem\n",
			Setup: configSetup("setting", func(o *configOptions, args []string) (err error) {
				o.unset, err = settingNames(args)
				return err
			}),
		}, hbaCommand(), poolCommand()},
	}
}

// configOptions are the options of the commands that change settings or rules.
type configOptions struct {
	procedure.Consent
	set   settings.List
	unset []string

	add, remove []string // rules of pg_hba.conf
	removeAt    []int    // the numbers of further rules to remove
	ifExists    bool     // a rule to remove need not be set
	unjudged    bool     // the nodes' notes suffice as the proof of a removal
	before      int      // the number that the first new rule gets; 0 for the last
}

// configSetup returns the setup of a command that changes settings or rules. read takes the changes from the arguments.
func configSetup(what string, read func(*configOptions, []string) error) func(*pflag.FlagSet) cli.Action {
	return func(f *pflag.FlagSet) cli.Action {
		var o configOptions
		o.Flags(f, "validate, say what would be done, and do nothing")
		return func(ctx context.Context, c *cli.Call) (cli.ExitCode, error) {
			if len(c.Operands) == 0 {
				return cli.ExitUsage, cli.Usagef("found no %s, expected one or more", what)
			}
			if err := read(&o, c.Operands); err != nil {
				return cli.ExitUsage, cli.Usagef("%w", err)
			}
			if err := o.Validate(c); err != nil {
				return cli.ExitUsage, err
			}
			s := survey.NewSurveyor(c.Environ, c.Resource)
			return procedure.Run(ctx, c, o.Consent, &configurer{Runner: procedure.NewRunner(c), s: s, o: o})
		}
	}
}

// settingNames reads arguments that name settings. Its errors quote none, since one with a value may hold a secret.
func settingNames(args []string) (names []string, err error) {
	for n, arg := range args {
		name, err := settings.Name(arg)
		if err != nil {
			return nil, cli.Usagef("argument %d: %w", n+1, err)
		}
		names = append(names, name)
	}
	return names, nil
}

// settingsEffect is the Effect of set and unset.
const settingsEffect = "Each node reloads, without downtime. If a setting needs a restart, it takes effect when you " +
	"run pgsqlms restart --pending. Ctrl-C does not undo a change that is already stored."

package operator

import (
	"context"

	"github.com/spf13/pflag"

	"pgsqlms/internal/pg/settings"
	"pgsqlms/internal/survey"
)

func configCommand() subcommand {
	return subcommand{
		name:    "config",
		purpose: "show and change PostgreSQL's settings on all nodes",
		example: "pgsqlms config show                # what is set for all nodes, and what differs between them\n" +
			"pgsqlms config set work_mem=64MB   # also on a node that is down, when it returns\n" +
			"pgsqlms config unset work_mem      # back to each node's postgresql.conf\n",
		nested: []subcommand{{
			name:    "show",
			purpose: "the settings that are set for all nodes, and those that differ between them",
			args:    " [NAME...]",
			example: "pgsqlms config show                # what is set for all nodes, and what differs between them\n" +
				"pgsqlms config show work_mem       # one setting, on each node\n",
			setup: func(*pflag.FlagSet) action { return showConfig },
		}, {
			name:    "set",
			purpose: "set settings on all nodes, also on those that are down",
			args:    " NAME=VALUE...",
			example: "pgsqlms config set work_mem=64MB 'log_line_prefix=%m [%p] '\n" +
				"pgsqlms config set max_connections=200 --dry-run   # validate, and show each node's value\n",
			setup: configSetup(func(o *configOptions, args []string) (err error) {
				o.set, err = settings.FromWords(args)
				return err
			}),
		}, {
			name:    "unset",
			purpose: "leave settings to each node's postgresql.conf again",
			args:    " NAME...",
			example: "pgsqlms config unset work_mem\n",
			setup: configSetup(func(o *configOptions, args []string) (err error) {
				o.unset, err = settingNames(args)
				return err
			}),
		}},
	}
}

// configOptions are the options of config set and config unset.
type configOptions struct {
	consent
	set   settings.List
	unset []string
}

// configSetup returns the setup of a command that changes settings. read takes the changes from the arguments.
func configSetup(read func(*configOptions, []string) error) func(*pflag.FlagSet) action {
	return func(f *pflag.FlagSet) action {
		var o configOptions
		o.flags(f, "validate, say what would be done, and do nothing")
		return func(ctx context.Context, c *call) (ExitCode, error) {
			if len(c.args) == 0 {
				return ExitUsage, usagef("found no setting, expected one or more")
			}
			if err := read(&o, c.args); err != nil {
				return ExitUsage, usageError{err}
			}
			if err := o.validate(c); err != nil {
				return ExitUsage, err
			}
			s := survey.NewSurveyor(c.Environ, c.resource)
			return runProcedure(ctx, c, o.consent, &configurer{runner: newRunner(c), s: s, o: o})
		}
	}
}

// settingNames reads arguments that name settings. Its errors quote none, since one with a value may hold a secret.
func settingNames(args []string) (names []string, err error) {
	for n, arg := range args {
		name, err := settings.Name(arg)
		if err != nil {
			return nil, usagef("argument %d: %w", n+1, err)
		}
		names = append(names, name)
	}
	return names, nil
}

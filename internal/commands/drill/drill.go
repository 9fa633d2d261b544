// Package drill implements pgsqlms drill, which shows on the administrator's own machines that the cluster survives a
// switchover, a crash of PostgreSQL and the reset of a node, and what each costs a client.
//
// Only the primary's own node can create a login and kill PostgreSQL, and only another node can watch a reset. So a
// drill begins with the primary on its own node, and moves it away before the reset: see route.
package drill

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"time"

	"github.com/spf13/pflag"

	"pgsqlms/internal/commands/shared/cli"
	"pgsqlms/internal/commands/shared/poolpause"
	"pgsqlms/internal/commands/shared/procedure"
	"pgsqlms/internal/commands/shared/survey"
)

const drillName = "drill"

func Command() cli.Command {
	return cli.Command{
		Name:    drillName,
		Purpose: "try a crash, a switchover and the reset of a node, and measure what they cost a client",
		Effect: "Kills the primary's PostgreSQL, switches over, causes a reset of the new primary's node, and " +
			"switches back. Each step disconnects the clients, and stops writes. If rows of unlogged tables, " +
			"logical slots or acknowledged commits could be lost, the command asks a second question, and --yes " +
			"refuses without --allow-data-loss. For its " +
			"test client, the drill adds a role, a schema and a rule in pg_hba.conf, and removes them at the end.",
		Example: "pgsqlms drill --dry-run            # the plan, and the expected downtime\n" +
			"pgsqlms drill --report drill.md    # all steps, and a report; asks first\n" +
			"pgsqlms drill --steps reset        # only the reset, and the switchovers that it needs\n" +
			"pgsqlms drill --cleanup            # only remove what a killed drill has left\n",
		Setup: func(f *pflag.FlagSet) cli.Action {
			var o options
			o.Flags(f, "check, say what would be done, and do nothing")
			o.LossFlag(f, "give up the rows of unlogged tables, logical slots, and commits that no standby has")
			steps := f.String("steps", "", "`names` of the steps to run, separated by commas: crash, switchover, reset")
			f.StringVar(&o.report, "report", "", "save a report in Markdown to this new `file`")
			f.DurationVar(&o.wait, "wait", defaultWait,
				"the longest `time` for one step, including a reboot; by default 20m")
			o.pools.Flags(f, "each switchover")
			f.BoolVar(&o.cleanup, "cleanup", false, "only remove what an interrupted drill has left")
			return func(ctx context.Context, c *cli.Call) (cli.ExitCode, error) {
				if err := o.read(c, *steps); err != nil {
					return cli.ExitUsage, err
				}
				return procedure.Run(ctx, c, o.Consent, &driller{
					Runner: procedure.NewRunner(c), s: survey.NewSurveyor(c.Environ, c.Resource), o: o,
					pacemakerLog: survey.PacemakerLog(),
				})
			}
		},
	}
}

// defaultWait covers the self-test of a large server, and a rewind.
const defaultWait = 20 * time.Minute

type options struct {
	procedure.Consent
	chosen  []Kind // in the order of allKinds
	report  string
	wait    time.Duration
	cleanup bool
	pools   poolpause.Choice
}

// read completes the options, and returns a usage error for those that cannot work.
func (o *options) read(c *cli.Call, steps string) (err error) {
	switch {
	case o.cleanup && (c.Flags.Changed("steps") || c.Flags.Changed("report")):
		return cli.Usagef("--cleanup runs no step: expected neither --steps nor --report")
	case o.wait < time.Second:
		return cli.Usagef("--wait: found %s, expected a time of at least 1s, as in 10m", o.wait)
	case c.Flags.Changed("steps"):
		o.chosen, err = kindsOf(steps)
	case !o.cleanup:
		o.chosen = allKinds
	}
	if err != nil {
		return err
	}
	if c.Flags.Changed("report") {
		if err := cli.CheckNewFile("--report", o.report); err != nil {
			return cli.Usagef("%w", err)
		}
	}
	return cmp.Or(o.pools.Read(c.Environ), o.Validate(c))
}

// kindsOf reads the value of --steps.
func kindsOf(text string) ([]Kind, error) {
	names := strings.Fields(strings.ToLower(strings.ReplaceAll(text, ",", " ")))
	unknown := func(name string) bool { return !slices.Contains(allKinds, Kind(name)) }
	if len(names) == 0 || slices.ContainsFunc(names, unknown) {
		return nil, cli.Usagef("--steps: found %q, expected some of crash, switchover, reset", text)
	}
	unnamed := func(k Kind) bool { return !slices.Contains(names, string(k)) }
	return slices.DeleteFunc(slices.Clone(allKinds), unnamed), nil
}

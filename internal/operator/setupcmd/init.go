package setupcmd

import (
	"context"
	"net/netip"
	"path/filepath"

	"github.com/spf13/pflag"

	"pgsqlms/internal/operator/cli"
	"pgsqlms/internal/setup"
	"pgsqlms/internal/setup/local"
	"pgsqlms/internal/setup/plan"
	"pgsqlms/metadata"
)

// off is the value of a flag that turns a feature off.

func InitCommand() cli.Command {
	return cli.Command{
		Name:    "init",
		Purpose: "on the first node of a new cluster: make its PostgreSQL the primary",
		Effect: "Configures PostgreSQL for replication, and hands it over to Pacemaker. A running instance keeps its " +
			"data, and is restarted once. Clients cannot write during that restart. With --sync=strict, they cannot " +
			"write until a standby has joined.",
		Example: "pgsqlms init --dry-run                  # every file and command, and nothing is done\n" +
			"pgsqlms init --virtual-ip 192.0.2.10    # asks first; then pgsqlms join, on each other node\n" +
			"pgsqlms init --sync off --repair off    # asynchronous replication, and no automatic pg_rewind\n",
		Setup: func(f *pflag.FlagSet) cli.Action {
			var s setupFlags
			var o setup.InitOptions
			s.declare(f)
			s.LossFlag(f, "give up the rows of unlogged tables, if PostgreSQL is too new for pgsqlms to keep them")
			f.Func("virtual-ip", "unused `address` for the primary's virtual IP; without one, clients must list all "+
				"nodes",
				func(text string) (err error) {
					if o.VirtualIP, err = netip.ParseAddr(text); err != nil || !o.VirtualIP.IsGlobalUnicast() ||
						o.VirtualIP.Zone() != "" {
						return expected("an IP address without a prefix length, such as 192.0.2.10")
					}
					o.VirtualIP = o.VirtualIP.Unmap()
					return nil
				})
			f.Func("pgdata",
				"data `directory` to take over or create; by default that of the distribution's only instance",
				directoryFlag(&o.DataDir))
			f.Func("bindir", "`directory` of PostgreSQL's binaries; by default the distribution's newest version",
				directoryFlag(&o.BinDir))
			f.Func("sync",
				"synchronous replication `mode`: prefer, strict or off; by default strict from three nodes on",
				choiceFlag(&o.Sync, metadata.SyncPrefer, metadata.SyncStrict, setup.SyncOff))
			f.Func("repair",
				"`way` to repair a standby automatically, in place of auto: rewind, copy (also re-clone) or off",
				choiceFlag(&o.Repair, metadata.RepairRewind, metadata.RepairCopy, metadata.RepairOff))
			f.BoolVar(&o.RequireTLS, "require-tls", false,
				"require TLS (hostssl) from the nodes and from the networks of --clients; needs ssl=on")
			noSlots := f.Bool("no-slots", false, "keep no replication slots for standbys that are away")
			noInPlace := f.Bool("no-repair-in-place", false,
				"make automatic repairs work on a copy, and keep the old data")
			noChecksums := f.Bool("no-checksums", false,
				"do not turn on data checksums in an instance without user data")
			return func(ctx context.Context, c *cli.Call) (cli.ExitCode, error) {
				return runSetup(ctx, c, &s, func(ctx context.Context, m local.Machine) (plan.Plan, error) {
					o.Resource, o.Clients, o.Password, o.Slots, o.Checksums = c.Resource, s.clients, s.password,
						!*noSlots, !*noChecksums
					o.RepairInPlace = !*noInPlace
					return setup.Init(ctx, m, o)
				})
			}
		},
	}
}

// directoryFlag returns the parser of a flag whose value is a directory.
func directoryFlag(to *string) func(string) error {
	return func(text string) error {
		if *to = filepath.Clean(text); !filepath.IsAbs(text) || *to == "/" || !isPrintable(text) {
			return expected("an absolute path")
		}
		return nil
	}
}

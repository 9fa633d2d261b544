package setupcmd

import (
	"context"
	"net/netip"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/pflag"

	"pgsqlms/internal/commands/setup"
	"pgsqlms/internal/commands/setup/local"
	"pgsqlms/internal/commands/setup/pcs"
	"pgsqlms/internal/commands/setup/plan"
	"pgsqlms/internal/commands/shared/cli"
	"pgsqlms/metadata"
)

func InitCommand() cli.Command {
	return cli.Command{
		Name:    "init",
		Purpose: "on the first node of a new cluster: make its PostgreSQL the primary",
		Effect: "With --nodes, first creates the Pacemaker cluster and its fencing. Configures PostgreSQL for " +
			"replication, and hands it over to Pacemaker. A running instance keeps its data, and is restarted once. " +
			"Clients cannot write during that restart. With --sync=strict, they cannot write until a standby has " +
			"joined. If the resource exists, adds what it lacks, and restarts nothing.",
		Example: "pgsqlms init --dry-run                  # every file and command, and nothing is done\n" +
			"pgsqlms init --nodes n1,n2,n3           # asks first; then pgsqlms join, on each other node\n" +
			"pgsqlms init --virtual-ip 192.0.2.10    # in a Pacemaker cluster that runs already\n" +
			"pgsqlms init --sync off --repair off    # asynchronous replication, and no automatic pg_rewind\n",
		Setup: func(f *pflag.FlagSet) cli.Action {
			var s setupFlags
			var o setup.InitOptions
			s.declare(f)
			haclusterFile := declareCluster(f, &o.Cluster)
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
			return func(ctx context.Context, c *cli.Call) (_ cli.ExitCode, err error) {
				if len(o.Cluster.Nodes) == 0 && (c.Flags.Changed("machines") || c.Flags.Changed(haclusterFlag)) {
					return cli.ExitUsage, cli.Usagef("--machines and --" + haclusterFlag + " need --nodes")
				}
				if o.Cluster.Password, err = haclusterPassword(c, *haclusterFile, s.DryRun); err != nil {
					return cli.ExitUsage, err
				}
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

// declareCluster declares the flags about a new Pacemaker cluster, and returns the value of haclusterFlag.
func declareCluster(f *pflag.FlagSet, o *pcs.Options) *string {
	f.Func("nodes", "create a Pacemaker cluster with watchdogs, of the nodes with these `names`, as in n1,n2,n3",
		func(text string) error {
			for part := range strings.SplitSeq(text, ",") {
				node := strings.TrimSpace(part)
				if _, err := netip.ParseAddr(node); err == nil || !setup.IsName(node) || node[0] == '-' ||
					slices.ContainsFunc(o.Nodes, func(other string) bool { return strings.EqualFold(other, node) }) {
					return expected("different host names with commas between them, such as n1,n2,n3")
				}
				o.Nodes = append(o.Nodes, node)
			}
			return nil
		})
	f.Func("machines", "`kind` of nodes, for their timeouts: virtual or physical; by default that of this node",
		choiceFlag(&o.Machines, pcs.Virtual, pcs.Physical))
	return f.String(haclusterFlag, "", "`file` with hacluster's password, which --nodes otherwise asks for")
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

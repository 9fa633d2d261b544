package site

import (
	"context"
	"net/netip"
	"strings"

	"github.com/spf13/pflag"

	"pgsqlms/internal/commands/shared/cli"
	"pgsqlms/internal/commands/shared/procedure"
	"pgsqlms/internal/commands/shared/survey"
	"pgsqlms/internal/pg/wal"
)

const lossUsage = "give up what the plan lists under \"May be lost\""

func Command() cli.Command {
	return cli.Command{
		Name:    "site",
		Purpose: "make this cluster the standby of another site, or the active site",
		Example: "pgsqlms site follow 198.51.100.10   # become the standby of the site with this virtual IP\n" +
			"pgsqlms site promote                # become the active site\n",
		Nested: []cli.Command{{
			Name:    "follow",
			Purpose: "demote the primary, and have all nodes stream from another site",
			Effect: "This site takes no writes afterwards. If it was the active one, clients cannot write until you " +
				"run pgsqlms site promote at the other site.",
			Args: " HOST[,HOST...]",
			Example: "pgsqlms site follow 198.51.100.10   # the other site's virtual IP\n" +
				"pgsqlms site follow b1,b2,b3        # its nodes, if it has none\n",
			Setup: func(f *pflag.FlagSet) cli.Action {
				var o siteOptions
				o.Flags(f, "check, say what would be done, and do nothing")
				o.LossFlag(f, lossUsage)
				f.BoolVar(&o.force, "force", false,
					"proceed even if the other site does not stream from this one, or has other data")
				return func(ctx context.Context, c *cli.Call) (cli.ExitCode, error) {
					if len(c.Operands) != 1 || !isSiteAddress(c.Operands[0]) {
						// not quoted: it may be a connection string with a password
						return cli.ExitUsage,
							cli.Usagef("expected one host name or IP address, or several with commas between them, " +
								"and no port")
					}
					o.address = c.Operands[0]
					return changeSite(ctx, c, o)
				}
			},
		}, {
			Name:    "promote",
			Purpose: "make this standby site the active one",
			Effect: "Promotes a node of this site. Commits that this site has not received are lost. To rule out " +
				"that loss in a planned change, first run pgsqlms site follow at the other site, which prints an " +
				"LSN. Then give that LSN to --lsn. Unlogged tables are empty afterwards.",
			Example: "pgsqlms site promote --dry-run       # what may be lost\n" +
				"pgsqlms site promote --lsn 0/5000A0  # after pgsqlms site follow at the other site, which names the " +
				"LSN\n",
			Setup: func(f *pflag.FlagSet) cli.Action {
				var o siteOptions
				o.Flags(f, "check, say what would be done, and do nothing")
				o.LossFlag(f, lossUsage)
				f.BoolVar(&o.force, "force", false,
					"proceed even if the other site's primary can be reached: both sites then take writes")
				lsn := f.String("lsn", "", "refuse unless this site has the WAL up to this `LSN`")
				return func(ctx context.Context, c *cli.Call) (_ cli.ExitCode, err error) {
					if f.Changed("lsn") {
						if o.lsn, err = wal.ParseLSN(*lsn); err != nil {
							return cli.ExitUsage, cli.Usagef("--lsn: %w", err)
						}
					}
					return changeSite(ctx, c, o)
				}
			},
		}},
	}
}

// siteOptions are the options of site follow and site promote.
type siteOptions struct {
	procedure.Consent
	address string // of the site to follow; empty for a promotion
	force   bool
	lsn     wal.LSN // up to which a promotion needs the WAL
}

func changeSite(ctx context.Context, c *cli.Call, o siteOptions) (cli.ExitCode, error) {
	if err := o.Validate(c); err != nil {
		return cli.ExitUsage, err
	}
	s := survey.NewSurveyor(c.Environ, c.Resource)
	return procedure.Run(ctx, c, o.Consent, &siteChanger{Runner: procedure.NewRunner(c), s: s, o: o})
}

// isSiteAddress reports whether text is a list of host names and IP addresses, and nothing else that could reach the
// CIB.
func isSiteAddress(text string) bool {
	const inNames = "abcdefghijklmnopqrstuvwxyz0123456789.-_"
	for _, host := range survey.SiteHosts(text) {
		isName := host != "" && host[0] != '-' && strings.Trim(strings.ToLower(host), inNames) == ""
		if ip, err := netip.ParseAddr(host); !isName && (err != nil || ip.Zone() != "") {
			return false
		}
	}
	return true
}

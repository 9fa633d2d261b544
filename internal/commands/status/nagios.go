package status

import (
	"cmp"
	"context"
	"fmt"
	"strconv"
	"strings"

	"pgsqlms/internal/commands/shared/cli"
	"pgsqlms/internal/commands/shared/diagnosis"
	"pgsqlms/internal/commands/shared/forecast"
	"pgsqlms/internal/commands/shared/survey"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/text/console"
)

// nagios runs status as a Nagios plugin, which prints one line and has Nagios' exit codes.
func nagios(ctx context.Context, c *cli.Call, s survey.Surveyor) (cli.ExitCode, error) {
	found, others, err := look(ctx, c, s)
	if ctx.Err() != nil {
		err = cli.ErrInterrupted
	}
	if err != nil {
		return c.NagiosUnknown(err), nil
	}
	s.AskCorosync(ctx, &found, c.UID())
	d := diagnosis.Of(found)
	v := ViewOf(d)
	code, said := NagiosVerdict(d, v)
	if len(others) > 0 {
		said = v.Resource + ": " + said
	}
	c.NagiosLine(code, said, nagiosPerfData(d, v))
	return code, nil
}

// NagiosVerdict returns the plugin's code and text. It is critical if clients cannot write, or could not after the loss
// of one more node. Everything else can wait until the morning.
func NagiosVerdict(d *diagnosis.Diagnosis, v View) (cli.ExitCode, string) {
	verdict := nagiosOfActiveSite
	if d.IsStandbySite() {
		verdict = nagiosOfStandbySite
	}
	code, said := verdict(d, v)
	for _, n := range d.Nodes {
		if lag := replayLagOf(d, n); lag.isTooLong() || lag.isTooLarge() {
			code, said = cmp.Or(code, cli.NagiosWarning), append(said, n.Name+": "+lag.String())
		}
	}
	if !v.Well {
		said = append(said, "to do: pgsqlms status")
	}
	return code, strings.Join(said, "; ")
}

// nagiosOfActiveSite is NagiosVerdict for a cluster that should have a primary.
func nagiosOfActiveSite(d *diagnosis.Diagnosis, v View) (cli.ExitCode, []string) {
	writes, ready := writable(d), failoverReady(d) || !d.Live()
	code, said := v.nagiosByFindings(), []string{d.Primary + " is the primary"}
	notices := v.alerts()
	switch {
	case !d.Live() && d.Primary == "":
		code, said[0] = cli.NagiosUnknown, "which node is the primary cannot be determined here"
	case !writes:
		code, said[0] = cli.NagiosCritical, "clients cannot write"
	case mayPromoteUnfit(d):
		code, said[0] = cli.NagiosCritical, said[0]+", and the next one may be unable to serve"
	case !ready && len(v.Problems) > 0:
		code, said[0] = cli.NagiosCritical, said[0]+", and no other node could take its place"
	case !ready: // on purpose, or temporarily
		code, said[0], notices = cli.NagiosWarning, said[0]+", and no other node could take its place",
			cli.CausesAt(diagnosis.LevelWarning, v.causes)
	}
	if d.NoInstance && code == cli.NagiosOK {
		said[0] += ", as far as Pacemaker and the agents know"
	}
	if writes && !ready && !forecast.IfLost(d, d.Primary).Quorum && d.CIB.NoQuorumPolicy() != crm.NoQuorumIgnore {
		// no problem or notice says it
		said = append(said, "without "+d.Primary+" the other nodes have no quorum: corosync-quorumtool")
	}
	return code, append(said, nagiosRemarks(v, notices)...)
}

// nagiosOfStandbySite is NagiosVerdict for a standby site. It is critical if no WAL arrives there.
func nagiosOfStandbySite(d *diagnosis.Diagnosis, v View) (cli.ExitCode, []string) {
	code := v.nagiosByFindings()
	switch {
	case !d.Live():
		code = cli.NagiosUnknown
	case len(v.Problems) > 0 && !d.NoInstance && len(d.StreamingFromOutside()) == 0:
		code = cli.NagiosCritical
	}
	return code, append([]string{v.Site.text()}, nagiosRemarks(v, v.alerts())...)
}

// nagiosByFindings returns the code of a cluster in which nothing is critical.
func (v View) nagiosByFindings() cli.ExitCode {
	switch {
	case len(v.Problems) > 0, v.Well && len(v.alerts()) > 0:
		return cli.NagiosWarning
	case !v.Well:
		return cli.NagiosUnknown
	}
	return cli.NagiosOK
}

// nagiosRemarks returns the findings of the line. Unknowns are listed only if there is no problem.
func nagiosRemarks(v View, notices []diagnosis.Cause) (said []string) {
	causes := append(cli.CausesAt(diagnosis.LevelError, v.causes), notices...)
	if len(v.Problems) == 0 {
		causes = append(causes, cli.CausesAt(diagnosis.LevelUnknown, v.causes)...)
	}
	for _, one := range causes {
		said = append(said, one.Sentence())
	}
	return said
}

// nagiosPerfData returns the performance data: 'label'=value[unit];[warn];[crit];[min];[max]
func nagiosPerfData(d *diagnosis.Diagnosis, v View) string {
	figures := []string{"problems=" + strconv.Itoa(len(v.Problems)) + ";;;0"}
	for _, n := range v.Nodes {
		name := strings.NewReplacer("'", "", "=", "", "|", "").Replace(console.Clean(n.Name))
		if n.LagBytes != nil {
			figures = append(figures, fmt.Sprintf("'lag %s'=%dB;;;0", name, *n.LagBytes))
		}
		lag := replayLagOf(d, n)
		if lag.bytes != nil {
			figures = append(figures, fmt.Sprintf("'replay %s'=%dB;;;0", name, *lag.bytes))
		}
		if lag.seconds != nil {
			figures = append(figures,
				fmt.Sprintf("'replay time %s'=%.0fs;%.0f;;0", name, *lag.seconds, lag.maxSeconds()))
		}
		if n.ArchivedSeconds != nil {
			figures = append(figures, fmt.Sprintf("'archived %s'=%.0fs;;;0", name, *n.ArchivedSeconds))
		}
	}
	return strings.Join(figures, " ")
}

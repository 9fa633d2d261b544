package operator

import (
	"context"
	"fmt"
	"strconv"
	"strings"

	"pgsqlms/internal/console"
	"pgsqlms/internal/diagnosis"
	"pgsqlms/internal/survey"
)

// The exit codes of Nagios plugins, which differ from ExitCode's constants.
const (
	nagiosOK ExitCode = iota
	nagiosWarning
	nagiosCritical
	nagiosUnknown
)

var nagiosWords = []string{"OK", "WARNING", "CRITICAL", "UNKNOWN"}

// forNagios reports whether the arguments ask for Nagios output, even if they cannot be parsed. Nagios would read ExitUsage,
// 2, as a critical state.
func forNagios(args []string) bool {
	for n, arg := range args {
		if arg == "--output=nagios" || arg == "-output=nagios" ||
			arg == string(outputNagios) && n > 0 && strings.TrimLeft(args[n-1], "-") == "output" {
			return true
		}
	}
	return false
}

// nagios runs status as a Nagios plugin, which prints one line and has Nagios' exit codes.
func (c *call) nagios(ctx context.Context, s survey.Surveyor) (ExitCode, error) {
	found, err := s.Look(ctx, c.now())
	if ctx.Err() != nil {
		err = errInterrupted
	}
	if err != nil {
		return c.nagiosUnknown(err), nil
	}
	s.AskCorosync(ctx, &found, c.uid())
	d := diagnosis.Of(found)
	v := viewStatus(d)
	code, said := nagiosVerdict(d, v)
	c.nagiosLine(code, said, nagiosPerfData(v))
	return code, nil
}

func (c *call) nagiosUnknown(err error) ExitCode {
	c.nagiosLine(nagiosUnknown, err.Error(), "")
	return nagiosUnknown
}

func (c *call) nagiosLine(code ExitCode, said, figures string) {
	line := "PGSQLMS " + nagiosWords[code] + " - " + strings.ReplaceAll(console.Clean(said), "|", "/")
	if figures != "" {
		line += " | " + figures
	}
	fmt.Fprintln(c.Stdout, line)
}

// nagiosVerdict returns the plugin's code and text. It is critical if clients cannot write, or could not after the loss of
// one more node. Everything else can wait until the morning.
func nagiosVerdict(d *diagnosis.Diagnosis, v statusView) (ExitCode, string) {
	if d.IsStandbySite() {
		return nagiosOfStandbySite(d, v)
	}
	return nagiosOfActiveSite(d, v)
}

// nagiosOfActiveSite is nagiosVerdict for a cluster that should have a primary.
func nagiosOfActiveSite(d *diagnosis.Diagnosis, v statusView) (ExitCode, string) {
	writes, ready := writable(d), failoverReady(d) || !d.Live()
	code, said := v.nagiosByFindings(), []string{d.Primary + " is the primary"}
	notices := v.alerts()
	switch {
	case !d.Live() && d.Primary == "":
		code, said[0] = nagiosUnknown, "which node is the primary cannot be determined here"
	case !writes:
		code, said[0] = nagiosCritical, "clients cannot write"
	case mayPromoteUnfit(d):
		code, said[0] = nagiosCritical, said[0]+", and the next one may be unable to serve"
	case !ready && len(v.Problems) > 0:
		code, said[0] = nagiosCritical, said[0]+", and no other node could take its place"
	case !ready: // on purpose, or temporarily
		code, said[0], notices = nagiosWarning, said[0]+", and no other node could take its place", causesAt(diagnosis.LevelWarning, v.causes)
	}
	if d.NoInstance && code == nagiosOK {
		said[0] += ", as far as Pacemaker and the agents know"
	}
	if writes && !ready && !quorumRemains(d) { // no problem or notice says it
		said = append(said, "without "+d.Primary+" the other nodes have no quorum: corosync-quorumtool")
	}
	return code, strings.Join(append(said, nagiosRemarks(v, notices)...), "; ")
}

// nagiosOfStandbySite is nagiosVerdict for a standby site. It is critical if no WAL arrives there.
func nagiosOfStandbySite(d *diagnosis.Diagnosis, v statusView) (ExitCode, string) {
	code := v.nagiosByFindings()
	switch {
	case !d.Live():
		code = nagiosUnknown
	case len(v.Problems) > 0 && !d.NoInstance && len(d.StreamingFromOutside()) == 0:
		code = nagiosCritical
	}
	return code, strings.Join(append([]string{v.Site.text()}, nagiosRemarks(v, v.alerts())...), "; ")
}

// nagiosByFindings returns the code of a cluster in which nothing is critical.
func (v statusView) nagiosByFindings() ExitCode {
	switch {
	case len(v.Problems) > 0, v.Well && len(v.alerts()) > 0:
		return nagiosWarning
	case !v.Well:
		return nagiosUnknown
	}
	return nagiosOK
}

// nagiosRemarks returns the end of the line. Unknowns are listed only if there is no problem.
func nagiosRemarks(v statusView, notices []diagnosis.Cause) (said []string) {
	causes := append(causesAt(diagnosis.LevelError, v.causes), notices...)
	if len(v.Problems) == 0 {
		causes = append(causes, causesAt(diagnosis.LevelUnknown, v.causes)...)
	}
	for _, one := range causes {
		said = append(said, one.Sentence())
	}
	if !v.Well {
		said = append(said, "to do: pgsqlms status")
	}
	return said
}

// nagiosPerfData returns the performance data: 'label'=value[unit];[warn];[crit];[min];[max]
func nagiosPerfData(v statusView) string {
	figures := []string{"problems=" + strconv.Itoa(len(v.Problems)) + ";;;0"}
	for _, n := range v.Nodes {
		name := strings.NewReplacer("'", "", "=", "", "|", "").Replace(console.Clean(n.Name))
		if n.LagBytes != nil {
			figures = append(figures, fmt.Sprintf("'lag %s'=%dB;;;0", name, *n.LagBytes))
		}
		if n.ArchivedSeconds != nil {
			figures = append(figures, fmt.Sprintf("'archived %s'=%.0fs;;;0", name, *n.ArchivedSeconds))
		}
	}
	return strings.Join(figures, " ")
}

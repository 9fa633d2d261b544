package cli

import (
	"fmt"
	"strings"

	"pgsqlms/internal/text/console"
)

// The exit codes of Nagios plugins, which differ from ExitCode's constants.
const (
	NagiosOK ExitCode = iota
	NagiosWarning
	NagiosCritical
	NagiosUnknown
)

var nagiosWords = []string{"OK", "WARNING", "CRITICAL", "UNKNOWN"}

// forNagios reports whether the arguments ask for Nagios output, even if they cannot be parsed. Nagios would read
// ExitUsage, 2, as a critical state.
func forNagios(args []string) bool {
	for n, arg := range args {
		if arg == "--output=nagios" || arg == string(OutputNagios) && n > 0 && args[n-1] == "--output" {
			return true
		}
	}
	return false
}

func (c *Call) NagiosUnknown(err error) ExitCode {
	c.NagiosLine(NagiosUnknown, err.Error(), "")
	return NagiosUnknown
}

func (c *Call) NagiosLine(code ExitCode, said, figures string) {
	line := "PGSQLMS " + nagiosWords[code] + " - " + strings.ReplaceAll(console.Clean(said), "|", "/")
	if figures != "" {
		line += " | " + figures
	}
	fmt.Fprintln(c.Stdout, c.Remedies.InText(line))
}

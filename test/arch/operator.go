package arch

import (
	"path"
	"strings"
)

const (
	operatorRoot = "internal/operator"
	operatorTest = operatorRoot + "/operatortest"
)

// operatorFloors are the packages that commands import, from the bottom up. Each imports only from the floors below its
// own. All other commands stand above them, so a new one needs no entry.
var operatorFloors = [][]string{
	{"cli", "rejoin/assess"},
	{"procedure", "rejoin/repair"},
	{"pause", "alert", "status"},
	{"switchover", "config"},
}

// belowOperator are the other packages of ours that the commands may import.
var belowOperator = []string{
	"internal/ocf", "internal/pg", "internal/crm", "internal/election", "internal/wal", "internal/command", "metadata",
	"internal/past", "internal/history", "internal/console", "internal/survey", "internal/diagnosis", "internal/health",
	"internal/pool", "internal/background", "internal/setup", "internal/topology", "internal/nodereport",
	"internal/parameters", "internal/systemd", "internal/pg/rejoin", "internal/pg/settings", "internal/pg/logical",
	"internal/pg/readiness", "internal/pg/restored", "internal/libpq", "internal/pg/conftext", "internal/pg/conninfo",
	"internal/pg/safefile", "internal/pg/unlogged", "internal/pg/volumes", "internal/setup/adopt",
	"internal/setup/leave", "internal/setup/local", "internal/setup/pcs", "internal/setup/plan", "internal/forecast",
	"internal/writer",
	"internal/pattern", "internal/pg/wording",
}

// mayImportInOperator returns what a package of the commands may import. The table of commands may import each one that
// it wants.
func mayImportInOperator(from, wanted string) []string {
	below, _ := floorsBelow(operatorRoot, operatorFloors, from)
	if from == operatorRoot && within(wanted, operatorRoot) && wanted != operatorTest {
		below = append(below, wanted)
	}
	return append(below, belowOperator...)
}

// isFlagOfCommand reports whether a command imports the package with which it declares its flags.
func isFlagOfCommand(i imported) bool {
	return within(i.from, operatorRoot) && i.path == "github.com/spf13/pflag"
}

// neverInConditions returns what a command's conditions must do without: its facts are all that they know.
func neverInConditions(i imported) []string {
	name := path.Base(i.file)
	judges := i.from == operatorRoot+"/check" || i.from == operatorRoot+"/rejoin/assess"
	if judges && !strings.HasPrefix(name, "facts") || within(i.from, operatorRoot) && name == "conditions.go" {
		return []string{"os", "net"}
	}
	return nil
}

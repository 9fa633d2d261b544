package arch

import (
	"path"
	"strings"
)

const (
	commandsRoot = "internal/commands"
	commandsTest = commandsRoot + "/shared/commandtest"
)

// commandsFloors are the packages that commands import, from the bottom up. Each imports only from the floors below its
// own. All other commands stand above them, so a new one needs no entry.
var commandsFloors = [][]string{
	{"shared/cli", "rejoin/assess"},
	{"shared/procedure", "rejoin/repair"},
	{"shared/poolpause", "alert", "status"},
	{"switchover", "config"},
}

// belowCommands are the other packages of ours that the commands may import.
var belowCommands = []string{
	"internal/commands/shared/diagnosis", "internal/commands/shared/forecast", "internal/commands/shared/rolechanges",
	"internal/commands/http/httpserver", "internal/commands/shared/seniority", "internal/commands/setup",
	"internal/commands/setup/adopt",
	"internal/commands/setup/leave", "internal/commands/setup/local", "internal/commands/setup/pcs",
	"internal/commands/setup/plan", "internal/commands/shared/survey", "internal/commands/shared/writer",
	"internal/crm",
	"internal/election", "internal/ocf", "internal/pg", "internal/pg/conftext", "internal/pg/conninfo",
	"internal/pg/libpq", "internal/pg/logical", "internal/pg/readiness", "internal/pg/newdata", "internal/pg/restored",
	"internal/pg/safefile", "internal/pg/settings", "internal/pg/unlogged", "internal/pg/volumes", "internal/pg/wal",
	"internal/pg/wording", "internal/pgbouncer", "internal/resource/nodereport", "internal/resource/parameters",
	"internal/resource/topology", "internal/store/journal", "internal/sys/background", "internal/sys/runner",
	"internal/sys/systemd", "internal/text/console", "internal/text/pattern", "metadata",
	"internal/resource/lease", "internal/sys/gate",
}

// mayImportInCommands returns what a package of the commands may import. The table of commands may import each one that
// it wants.
func mayImportInCommands(from, wanted string) []string {
	below, _ := floorsBelow(commandsRoot, commandsFloors, from)
	if from == commandsRoot && within(wanted, commandsRoot) && wanted != commandsTest {
		below = append(below, wanted)
	}
	return append(below, belowCommands...)
}

// isCommand reports whether a package is a command or one of commandsFloors. What the commands share beyond that, such
// as survey, has a row in mayImport.
func isCommand(name string) bool {
	_, hasRow := mayImport[name]
	return within(name, commandsRoot) && !hasRow
}

// isFlagOfCommand reports whether a command imports the package with which it declares its flags.
func isFlagOfCommand(i imported) bool {
	return isCommand(i.from) && i.path == "github.com/spf13/pflag"
}

// neverInConditions returns what a command's conditions must do without: its facts are all that they know.
func neverInConditions(i imported) []string {
	name := path.Base(i.file)
	judges := i.from == commandsRoot+"/check" || i.from == commandsRoot+"/rejoin/assess"
	if judges && !strings.HasPrefix(name, "facts") || isCommand(i.from) && name == "conditions.go" {
		return []string{"os", "net"}
	}
	return nil
}

// Package arch holds the architecture: which package may import which.
//
// The packages stand on floors, and imports go down only: cmd over agent and commands, over store and resource, over
// pg and crm, over ocf and election, over sys, text and metadata.
package arch

import (
	"fmt"
	"slices"
	"strings"
)

const (
	module    = "pgsqlms"
	setupTest = "internal/commands/setup/setuptest"
)

// mayImport names, for each package of the agent, the packages of ours that it may import. A package that is not named
// here is refused: give it a place first.
var mayImport = map[string][]string{
	"cmd/pgsqlms": {
		"internal/agent", "internal/commands", "internal/commands/alert", "internal/commands/shared/cli",
		"internal/crm",
		"internal/election", "internal/ocf", "internal/pg", "internal/pg/wal", "internal/store/recordfile",
		"internal/sys/runner", "internal/virtualip", "metadata", "internal/commands/leasing", "internal/sys/background",
	},

	"internal/commands/leasing": {
		"internal/commands/shared/survey", "internal/crm", "internal/election", "internal/ocf", "internal/pg",
		"internal/resource/lease", "internal/store/journal", "internal/sys/background", "internal/sys/gate",
		"internal/sys/runner", "internal/virtualip", "metadata", "internal/resource/nodereport",
	},
	"internal/resource/lease": {
		"internal/crm", "internal/election", "internal/resource/nodereport", "internal/resource/parameters", "metadata",
	},
	"internal/sys/gate": {"internal/sys/runner"},

	"internal/virtualip": {
		"internal/sys/background", "internal/store/recordfile", "internal/ocf", "internal/sys/runner", "metadata",
	},

	"internal/commands/http/httpserver": {
		"internal/commands/shared/survey", "internal/crm", "internal/election", "internal/ocf", "internal/pg",
		"internal/pg/wal", "internal/resource/topology", "internal/store/recordfile", "internal/sys/runner", "metadata",
	},
	"internal/commands/shared/seniority": {
		"internal/commands/shared/survey", "internal/crm", "internal/pg/safefile", "internal/store/recordfile",
		"internal/sys/runner",
	},
	"internal/commands/setup": {
		"internal/pg/blocks", "internal/pg/follow", "internal/resource/lease",
		"internal/commands/shared/diagnosis", "internal/commands/setup/hba", "internal/commands/setup/host",
		"internal/commands/setup/local", "internal/commands/setup/network", "internal/commands/setup/pcs",
		"internal/commands/setup/plan", "internal/commands/shared/survey", "internal/crm", "internal/election",
		"internal/ocf",
		"internal/pg", "internal/pg/conftext", "internal/pg/conninfo", "internal/pg/hostlist", "internal/pg/libpq",
		"internal/pg/logical", "internal/pg/newdata", "internal/pg/safefile", "internal/pg/settings",
		"internal/pg/unlogged", "internal/pg/volumes", "internal/pg/wal", "internal/resource/parameters",
		"internal/resource/topology", "internal/store/recordfile", "internal/sys/runner", "internal/text/console",
		"internal/virtualip", "metadata",
	},
	"internal/commands/setup/adopt": {
		"internal/commands/shared/diagnosis", "internal/commands/setup", "internal/commands/setup/local",
		"internal/commands/setup/plan", "internal/crm", "internal/election", "internal/ocf", "internal/pg",
		"internal/pg/conftext", "internal/pg/settings", "internal/pg/unlogged", "internal/pg/wal",
		"internal/resource/nodereport", "internal/store/journal", "internal/store/recordfile", "internal/text/console",
		"metadata",
	},
	"internal/commands/setup/leave": {
		"internal/pg/blocks",
		"internal/commands/setup", "internal/commands/setup/local", "internal/commands/setup/network",
		"internal/commands/setup/plan", "internal/crm", "internal/pg/conftext", "internal/pg/datadir",
		"internal/pg/query", "internal/pg/settings", "internal/pg/wal", "internal/store/recordfile",
		"internal/text/console", "metadata",
	},
	setupTest: {
		"internal/commands/shared/diagnosis", "internal/commands/setup/local", "internal/commands/setup/plan",
		"internal/crm",
		"internal/pg", "internal/pg/pgtest", "internal/sys/runner",
	},
	"internal/commands/setup/hba": {
		"internal/pg/blocks",
		"internal/commands/setup/network", "internal/commands/setup/plan", "internal/crm", "internal/pg/conftext",
		"internal/pg/conninfo", "internal/pg/query", "internal/text/console",
	},
	"internal/commands/setup/host": {
		"internal/commands/setup/network", "internal/commands/setup/plan", "internal/crm", "internal/pg",
		"internal/pg/conftext", "internal/pg/process", "internal/sys/runner", "internal/sys/systemd",
	},
	"internal/commands/setup/pcs": {
		"internal/commands/setup/plan", "internal/crm", "internal/store/recordfile", "internal/sys/runner",
		"internal/sys/systemd", "internal/text/console", "internal/resource/lease",
	},
	"internal/commands/setup/plan": {
		"internal/commands/shared/diagnosis", "internal/commands/setup/local", "internal/crm", "internal/pg/conftext",
		"internal/pg/newdata", "internal/pg/safefile", "internal/sys/runner", "internal/text/console",
	},
	"internal/commands/setup/local": {
		"internal/crm", "internal/pg", "internal/resource/parameters", "internal/sys/runner", "internal/sys/systemd",
		"metadata",
	},
	"internal/commands/setup/network": {"internal/pg/remote"},

	"internal/commands/shared/diagnosis": {
		"internal/commands/shared/rolechanges", "internal/commands/shared/survey", "internal/crm", "internal/election",
		"internal/ocf",
		"internal/pg", "internal/pg/libpq", "internal/pg/logical", "internal/pg/readiness", "internal/pg/newdata",
		"internal/pg/restored", "internal/pg/settings", "internal/pg/unlogged", "internal/pg/wal",
		"internal/resource/nodereport", "internal/resource/parameters", "internal/resource/topology",
		"internal/store/journal", "internal/sys/systemd", "internal/text/console", "metadata", "internal/pg/follow",
	},
	"internal/commands/shared/forecast": {
		"internal/commands/shared/diagnosis", "internal/commands/shared/survey", "internal/crm", "internal/election",
		"internal/pg/settings", "internal/pg/wal", "internal/text/console", "metadata",
	},
	"internal/commands/shared/writer": {"internal/pg/libpq"},
	"internal/commands/shared/survey": {
		"internal/commands/shared/rolechanges", "internal/crm", "internal/election", "internal/ocf", "internal/pg",
		"internal/pg/conninfo", "internal/pg/libpq", "internal/pg/readiness", "internal/pg/newdata",
		"internal/pg/restored", "internal/pg/safefile", "internal/pg/settings", "internal/pg/unlogged",
		"internal/pg/volumes", "internal/pg/wal", "internal/resource/nodereport", "internal/resource/parameters",
		"internal/resource/topology", "internal/store/journal", "internal/sys/runner", "internal/sys/systemd",
		"internal/text/console", "internal/text/pattern", "metadata", "internal/resource/lease",
	},

	"internal/resource/nodereport": {"internal/crm", "internal/pg", "internal/pg/follow", "internal/pg/readiness"},
	"internal/pg/readiness":        {"internal/pg"},

	"internal/sys/background": {"internal/store/journal", "internal/sys/runner", "metadata"},

	"internal/commands/shared/rolechanges": {
		"internal/crm", "internal/election", "internal/pg", "internal/pg/wal", "internal/store/journal",
	},

	"internal/store/journal": {
		"internal/crm", "internal/election", "internal/pg", "internal/pg/wal", "internal/sys/runner",
	},

	"internal/store/recordfile": {
		"internal/election", "internal/pg/wal", "internal/store/journal", "internal/sys/runner",
	},

	"internal/pgbouncer": {"internal/pg/libpq", "internal/sys/runner", "internal/pg"},

	"internal/pg": {
		"internal/pg/conninfo", "internal/pg/process", "internal/pg/walfile", "internal/pg/safefile",
		"internal/pg/serverlog", "internal/pg/limits", "internal/text/shellwords", "internal/pg/textparse",
		"internal/pg/libpq", "internal/sys/runner", "internal/pg/wal", "internal/text/pattern",
	},
	"internal/pg/logical": {
		"internal/pg", "internal/pg/conftext", "internal/pg/settings", "internal/pg/wal", "internal/sys/runner",
		"internal/text/pattern",
	},
	"internal/pg/relay": {"internal/pg/libpq", "internal/pg/query", "internal/sys/runner"},
	"internal/pg/newdata": {
		"internal/pg", "internal/pg/conninfo", "internal/pg/relay", "internal/pg/safefile", "internal/pg/serverlog",
		"internal/text/shellwords", "internal/pg/volumes", "internal/pg/wal", "internal/pg/walfile",
		"internal/sys/runner", "internal/text/pattern", "internal/text/shell",
	},
	"internal/pg/blocks": {
		"internal/pg", "internal/pg/conftext", "internal/pg/conninfo", "internal/pg/libpq", "internal/pg/safefile",
		"internal/pg/settings", "internal/sys/runner",
	},
	"internal/pg/follow": {
		"internal/pg", "internal/pg/conftext", "internal/pg/safefile", "internal/pg/settings", "internal/pg/wal",
		"internal/sys/runner", "internal/text/console", "internal/text/pattern",
	},
	"internal/pg/hostlist": {
		"internal/sys/runner", "internal/pg/libpq", "internal/pg", "internal/pg/conftext", "internal/pg/route",
		"internal/pg/safefile", "internal/pg/settings", "internal/text/secret",
	},
	"internal/pg/route": {"internal/pg", "internal/pg/conftext", "internal/pg/conninfo", "internal/pg/settings",
		"internal/pg/wal"},
	"internal/pg/restored": {"internal/pg", "internal/pg/hook", "internal/pg/safefile", "internal/pg/walfile",
		"internal/sys/runner", "internal/pg/volumes", "internal/pg/wal"},
	"internal/pg/settings": {
		"internal/pg", "internal/pg/conftext", "internal/pg/conninfo", "internal/pg/hook", "internal/pg/restored",
		"internal/pg/safefile", "internal/pg/serverlog", "internal/text/shellwords", "internal/pg/unlogged",
		"internal/pg/volumes", "internal/sys/runner", "internal/text/console", "internal/text/pattern",
	},
	"internal/pg/unlogged": {
		"internal/pg", "internal/pg/hook", "internal/pg/safefile", "internal/pg/volumes", "internal/pg/walfile",
		"internal/sys/runner", "internal/pg/wal",
	},
	"internal/pg/walcopy": {
		"internal/pg", "internal/pg/conninfo", "internal/pg/safefile", "internal/pg/textparse", "internal/pg/walfile",
		"internal/sys/runner", "internal/pg/wal", "internal/pg/restored",
	},
	"internal/pg/conninfo": {
		"internal/pg/libpq", "internal/pg/safefile", "internal/sys/runner", "internal/text/pattern",
		"internal/text/secret",
	},
	"internal/pg/process": {
		"internal/pg/safefile", "internal/pg/textparse", "internal/pg/wal", "internal/sys/runner",
	},
	"internal/pg/walfile":          {"internal/pg/safefile", "internal/pg/wal"},
	"internal/pg/volumes":          {"internal/pg/safefile", "internal/sys/runner", "internal/sys/systemd"},
	"internal/pg/limits":           {"internal/sys/runner", "internal/sys/systemd"},
	"internal/pg/hook":             {"internal/pg/safefile", "internal/sys/runner"},
	"internal/pg/safefile":         {"internal/sys/runner"},
	"internal/pg/serverlog":        {"internal/sys/runner", "internal/pg/wording"},
	"internal/pg/wording":          {"internal/text/pattern", "internal/text/secret"},
	"internal/pg/conftext":         nil,
	"internal/text/shellwords":     nil,
	"internal/pg/textparse":        nil,
	"internal/sys/names/namestest": nil,                     // for tests only
	"internal/pg/pgtest":           {"internal/sys/runner"}, // for tests only

	"internal/crm": {"internal/ocf", "internal/sys/runner", "internal/text/pattern"},

	"internal/sys/systemd": {"internal/sys/runner", "internal/text/pattern"},

	"internal/resource/topology": {"internal/crm", "internal/ocf", "internal/election", "metadata"},

	"internal/resource/parameters": {"internal/ocf", "metadata"},

	"internal/ocf":           {"internal/sys/runner"},
	"internal/election":      {"internal/pg/wal"},
	"internal/pg/wal":        nil,
	"internal/pg/libpq":      nil,
	"internal/sys/names":     {"internal/sys/runner"},
	"internal/sys/runner":    nil,
	"internal/text/console":  nil,
	"internal/sys/failpoint": nil,
	"internal/text/excerpt":  nil,
	"internal/text/pattern":  nil,
	"internal/text/secret":   nil,
	"internal/text/shell":    nil,
	"internal/sys/maybe":     nil,
	"internal/pg/required":   nil,
	"internal/text/spelling": nil,
	"metadata":               nil,

	// Writes the reference page, for which it collects the tables of other packages. It is no part of the agent.
	"metadata/gen": {"metadata", "internal/ocf", "internal/agent/reason", "internal/commands",
		"internal/commands/shared/diagnosis", "internal/commands/status", "internal/election"},
}

// forAll names the packages that every other may import. They work on text alone, except for the one that looks up
// host names.
var forAll = []string{
	"internal/sys/maybe", "internal/sys/names", "internal/text/excerpt", "internal/text/secret", "internal/text/shell",
	"internal/text/spelling", "internal/pg/required",
}

// onlyIn names the imports that have one home among the packages of the agent, or none (their home is the tests).
// An import is meant with everything below it.
var onlyIn = map[string][]string{
	"os/exec": {"internal/sys/runner", agentTest, setupTest},
	// read the output of programs, never our own words
	"regexp": {"internal/text/pattern", "internal/crm", "metadata"},
	"github.com/jackc/pgx": {
		"internal/commands/shared/writer", "internal/pg", "internal/pg/conninfo", "internal/pg/libpq",
		"internal/pg/query",
		"internal/pg/relay", "internal/pg/remote", "internal/pg/walcopy", "internal/pgbouncer",
	},
	"github.com/beevik/etree":         {"internal/crm"},
	"github.com/vishvananda":          {"internal/virtualip"},
	"golang.org/x/term":               {"internal/commands/setup/setupcmd"},
	"github.com/spf13":                {"internal/commands"},
	"github.com/stretchr/testify":     {agentTest, commandsTest, setupTest},
	"github.com/rogpeppe/go-internal": nil,
	"pgregory.net/rapid":              nil,
}

// never names what a package must do without, for a reason of its own.
var never = map[string][]string{
	"internal/commands/rejoin/repair":    {"os", "net"},         // the simulator calls it
	"internal/election":                  {"os", "time", "net"}, // decisions: no input and output, no clock
	"internal/commands/shared/forecast":  {"os", "net"},         // the simulator calls it
	"internal/commands/shared/diagnosis": {"os", "net"},         // a survey is all that it knows
}

// imported is one import as it stands in a file.
type imported struct {
	file string // for the message
	from string // the importing package's directory, below the module's root
	path string // the import path
}

// violation says what is wrong with an import; empty when nothing is.
func violation(i imported) string {
	if ours, ok := strings.CutPrefix(i.path, module+"/"); ok {
		return violationOfFloors(i, ours)
	}
	for path, homes := range onlyIn {
		if within(i.path, path) && !slices.Contains(homes, i.from) && !isFlagOfCommand(i) {
			return fmt.Sprintf("%s: %s may not import %s, expected only in %s", i.file, i.from, i.path, orTests(homes))
		}
	}
	for _, path := range slices.Concat(never[i.from], neverInAgent(i.from), neverInConditions(i)) {
		if within(i.path, path) {
			return fmt.Sprintf("%s: %s may not import %s, nor anything below %s", i.file, i.from, i.path, path)
		}
	}
	return ""
}

func violationOfFloors(i imported, ours string) string {
	allowed, known := mayImport[i.from]
	if within(i.from, agentRoot) {
		allowed, known = mayImportInAgent(i.from)
	}
	if isCommand(i.from) {
		allowed, known = mayImportInCommands(i.from, ours), true
	}
	if row, isPart := partsOfPg[i.from]; isPart {
		allowed, known = row, true
	}
	switch {
	case usesPartOfPg(i.from, ours, allowed):
	case !known:
		return fmt.Sprintf("%s: package %s has no place in the table mayImport", i.file, i.from)
	case !slices.Contains(allowed, ours) && !slices.Contains(forAll, ours):
		return fmt.Sprintf("%s: %s may not import %s, expected one of %v", i.file, i.from, ours, allowed)
	}
	return ""
}

// within tells whether an import path is the other one or lies below it. Major versions count as below.
func within(path, parent string) bool {
	return path == parent || strings.HasPrefix(path, parent+"/")
}

func orTests(homes []string) string {
	if len(homes) == 0 {
		return "tests"
	}
	return strings.Join(homes, ", ")
}

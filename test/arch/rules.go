// Package arch holds the architecture: which package may import which.
//
// The packages stand on floors, and imports go down only: cmd over agent and operator; operator over diagnosis and
// health over survey; all of these over past and parameters, over pg and crm, over ocf, election, wal, command, console
// and metadata.
package arch

import (
	"fmt"
	"slices"
	"strings"
)

const (
	module    = "pgsqlms"
	setupTest = "internal/setup/setuptest"
)

// mayImport names, for each package of the agent, the packages of ours that it may import. A package that is not named
// here is refused: give it a place first.
var mayImport = map[string][]string{
	"cmd/pgsqlms": {
		"internal/agent", "internal/operator", "internal/operator/alert", "internal/operator/cli", "internal/ocf",
		"internal/pg", "internal/crm",
		"internal/election", "internal/wal", "internal/command", "internal/virtualip", "internal/recordfile",
		"metadata",
	},

	"internal/virtualip": {"internal/background", "internal/ocf", "internal/command", "metadata"},

	"internal/health": {
		"internal/survey", "internal/topology", "internal/pg", "internal/crm", "internal/ocf", "internal/election",
		"internal/wal", "internal/command", "internal/recordfile", "metadata",
	},
	"internal/setup": {
		"internal/pg/logical",
		"internal/diagnosis", "internal/parameters", "internal/recordfile", "internal/crm", "internal/ocf",
		"internal/election", "internal/pg", "internal/pg/conftext", "internal/pg/conninfo", "internal/pg/hostlist",
		"internal/pg/rejoin", "internal/pg/safefile", "internal/pg/settings", "internal/pg/volumes", "internal/survey",
		"internal/command", "internal/console", "internal/libpq", "internal/pg/unlogged", "internal/wal", "metadata",
		"internal/setup/hba", "internal/setup/host", "internal/setup/local", "internal/setup/network",
		"internal/setup/pcs", "internal/setup/plan", "internal/virtualip", "internal/topology",
	},
	"internal/setup/adopt": {
		"internal/setup", "internal/setup/local", "internal/setup/plan", "internal/diagnosis", "internal/nodereport",
		"internal/past", "internal/recordfile", "internal/crm", "internal/ocf", "internal/election", "internal/wal",
		"internal/pg", "internal/pg/conftext", "internal/pg/settings", "internal/pg/unlogged", "internal/console",
		"metadata",
	},
	"internal/setup/leave": {
		"internal/pg/datadir",
		"internal/setup", "internal/setup/local", "internal/setup/network", "internal/setup/plan",
		"internal/recordfile", "internal/crm", "internal/wal", "internal/pg/conftext", "internal/pg/query",
		"internal/pg/settings", "internal/console", "metadata",
	},
	setupTest: {
		"internal/setup/local", "internal/setup/plan", "internal/diagnosis", "internal/crm", "internal/pg",
		"internal/pg/pgtest", "internal/command",
	},
	"internal/setup/hba": {
		"internal/setup/network", "internal/setup/plan", "internal/crm", "internal/pg/conftext", "internal/pg/conninfo",
		"internal/pg/query", "internal/console",
	},
	"internal/setup/host": {"internal/setup/network", "internal/setup/plan", "internal/systemd", "internal/pg",
		"internal/pg/process", "internal/pg/conftext", "internal/crm", "internal/command"},
	"internal/setup/pcs": {"internal/setup/plan", "internal/crm", "internal/command", "internal/console",
		"internal/systemd"},
	"internal/setup/plan": {
		"internal/setup/local", "internal/diagnosis", "internal/crm", "internal/pg/conftext", "internal/pg/rejoin",
		"internal/pg/safefile", "internal/command", "internal/console",
	},
	"internal/setup/local": {"internal/parameters", "internal/systemd", "internal/crm", "internal/pg",
		"internal/command", "metadata"},
	"internal/setup/network": {"internal/pg/remote"},

	"internal/diagnosis": {
		"internal/history", "internal/nodereport", "internal/pg/readiness", "internal/parameters", "internal/survey",
		"internal/past", "internal/pg", "internal/crm", "internal/ocf", "internal/election", "internal/wal", "metadata",
		"internal/console", "internal/libpq", "internal/pg/logical", "internal/pg/rejoin", "internal/pg/restored",
		"internal/pg/settings", "internal/pg/unlogged", "internal/systemd", "internal/topology",
	},
	"internal/forecast": {
		"internal/diagnosis", "internal/survey", "internal/crm", "internal/election", "internal/wal",
		"internal/console", "internal/pg/settings", "metadata",
	},
	"internal/writer": {"internal/libpq"},
	"internal/survey": {
		"internal/history", "internal/nodereport", "internal/pg/readiness", "internal/parameters", "internal/past",
		"internal/pg", "internal/crm", "internal/ocf", "internal/wal", "internal/command", "metadata",
		"internal/pattern", "internal/console", "internal/libpq", "internal/pg/conninfo", "internal/pg/unlogged",
		"internal/election", "internal/pg/rejoin", "internal/pg/restored", "internal/pg/settings",
		"internal/pg/safefile", "internal/pg/volumes", "internal/systemd", "internal/topology",
	},

	"internal/nodereport":   {"internal/crm", "internal/pg", "internal/pg/readiness"},
	"internal/pg/readiness": {"internal/pg"},

	"internal/background": {"internal/past", "internal/command", "metadata"},

	"internal/history": {"internal/past", "internal/pg", "internal/crm", "internal/election", "internal/wal"},

	"internal/past": {"internal/pg", "internal/crm", "internal/election", "internal/wal", "internal/command"},

	"internal/recordfile": {"internal/past", "internal/election", "internal/wal", "internal/command"},

	"internal/pool": {"internal/libpq", "internal/command", "internal/pg"},

	"internal/pg": {
		"internal/pg/conninfo", "internal/pg/process", "internal/pg/walfile", "internal/pg/safefile",
		"internal/pg/serverlog", "internal/pg/limits", "internal/pg/shellwords", "internal/pg/textparse",
		"internal/libpq", "internal/command", "internal/wal", "internal/pattern",
	},
	"internal/pg/logical": {"internal/pg", "internal/pg/conftext", "internal/pg/settings", "internal/command"},
	"internal/pg/rejoin": {
		"internal/pg", "internal/pg/conninfo", "internal/pg/safefile", "internal/pg/serverlog",
		"internal/pg/shellwords", "internal/command", "internal/pattern", "internal/pg/volumes", "internal/pg/walfile",
		"internal/shell", "internal/wal",
	},
	"internal/pg/hostlist": {
		"internal/command", "internal/libpq", "internal/pg", "internal/pg/conftext", "internal/pg/route",
		"internal/pg/safefile", "internal/secret",
	},
	"internal/pg/route": {"internal/pg", "internal/pg/conftext", "internal/pg/conninfo", "internal/pg/settings",
		"internal/wal"},
	"internal/pg/restored": {"internal/pg", "internal/pg/hook", "internal/pg/safefile", "internal/pg/walfile",
		"internal/command", "internal/wal"},
	"internal/pg/settings": {
		"internal/pg", "internal/pg/conftext", "internal/pg/safefile", "internal/pg/serverlog",
		"internal/pg/shellwords", "internal/pg/volumes", "internal/command", "internal/console",
		"internal/pg/hook", "internal/pg/restored", "internal/pg/unlogged", "internal/pg/conninfo", "internal/pattern",
	},
	"internal/pg/unlogged": {
		"internal/pg", "internal/pg/hook", "internal/pg/safefile", "internal/pg/volumes", "internal/pg/walfile",
		"internal/command", "internal/wal",
	},
	"internal/pg/walcopy": {
		"internal/pg", "internal/pg/conninfo", "internal/pg/safefile", "internal/pg/textparse", "internal/pg/walfile",
		"internal/command", "internal/wal",
	},
	"internal/pg/conninfo": {"internal/pg/safefile", "internal/libpq", "internal/command", "internal/pattern",
		"internal/secret"},
	"internal/pg/process":      {"internal/pg/safefile", "internal/pg/textparse", "internal/command", "internal/wal"},
	"internal/pg/walfile":      {"internal/pg/safefile", "internal/wal"},
	"internal/pg/volumes":      {"internal/pg/safefile", "internal/command", "internal/systemd"},
	"internal/pg/limits":       {"internal/command", "internal/systemd"},
	"internal/pg/hook":         {"internal/pg/safefile", "internal/command"},
	"internal/pg/safefile":     {"internal/command"},
	"internal/pg/serverlog":    {"internal/command", "internal/pg/wording"},
	"internal/pg/wording":      {"internal/pattern", "internal/secret"},
	"internal/pg/conftext":     nil,
	"internal/pg/shellwords":   nil,
	"internal/pg/textparse":    nil,
	"internal/names/namestest": nil,                  // for tests only
	"internal/pg/pgtest":       {"internal/command"}, // for tests only

	"internal/crm": {"internal/ocf", "internal/command", "internal/pattern"},

	"internal/systemd": {"internal/command", "internal/pattern"},

	"internal/topology": {"internal/crm", "internal/ocf", "internal/election", "metadata"},

	"internal/parameters": {"internal/ocf", "metadata"},

	"internal/ocf":       {"internal/command"},
	"internal/election":  {"internal/wal"},
	"internal/wal":       nil,
	"internal/libpq":     nil,
	"internal/names":     {"internal/command"},
	"internal/command":   nil,
	"internal/console":   nil,
	"internal/failpoint": nil,
	"internal/pattern":   nil,
	"internal/secret":    nil,
	"internal/shell":     nil,
	"internal/probe":     nil,
	"internal/spelling":  nil,
	"metadata":           nil,

	// Writes the reference page, for which it collects the tables of other packages. It is no part of the agent.
	"metadata/gen": {"metadata", "internal/ocf", "internal/agent/reason", "internal/operator",
		"internal/operator/status", "internal/election"},
}

// forAll names the packages that every other may import. They work on text alone, except for the one that looks up
// host names.
var forAll = []string{"internal/probe", "internal/secret", "internal/shell", "internal/spelling", "internal/names"}

// onlyIn names the imports that have one home among the packages of the agent, or none (their home is the tests).
// An import is meant with everything below it.
var onlyIn = map[string][]string{
	"os/exec": {"internal/command", agentTest, setupTest},
	// read the output of programs, never our own words
	"regexp": {"internal/pattern", "internal/crm", "metadata"},
	"github.com/jackc/pgx": {"internal/pg", "internal/pg/query", "internal/pg/remote",
		"internal/pg/conninfo", "internal/pg/walcopy", "internal/pool", "internal/libpq", "internal/writer"},
	"github.com/beevik/etree":         {"internal/crm"},
	"github.com/vishvananda":          {"internal/virtualip"},
	"golang.org/x/term":               {"internal/operator/setupcmd"},
	"github.com/spf13":                {"internal/operator"},
	"github.com/stretchr/testify":     {agentTest, operatorTest, setupTest},
	"github.com/rogpeppe/go-internal": nil,
	"pgregory.net/rapid":              nil,
}

// never names what a package must do without, for a reason of its own.
var never = map[string][]string{
	"internal/operator/rejoin/repair": {"os", "net"},         // the simulator calls it
	"internal/election":               {"os", "time", "net"}, // decisions: no input and output, no clock
	"internal/forecast":               {"os", "net"},         // the simulator calls it
	"internal/diagnosis":              {"os", "net"},         // a survey is all that it knows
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
	if within(i.from, operatorRoot) {
		allowed, known = mayImportInOperator(i.from, ours), true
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

// Package required has the table of PostgreSQL's settings that a cluster needs, whatever its size. The agent refuses to
// start by it, check reports by it, init sets by it, and config refuses or warns by it.
package required

import "slices"

// Need says how much depends on a setting.
type Need int

const (
	ForReplication Need = iota // the agent starts no instance without it, and init sets it
	ForCommits                 // an error of check
	Advised                    // a warning of check
)

// Setting is one row of the table.
type Setting struct {
	Name string
	Need Need

	// Good are the values that will do, as PostgreSQL shows them. init sets the first.
	Good []string

	// Expected is what check says of them.
	Expected string

	// Bad is the value against which config says Harm.
	Bad, Harm string
}

// Alone is the harm of a server without WAL senders. It acknowledges commits at once, whatever
// synchronous_standby_names says (SyncRepRequested in syncrep.h).
const Alone = "no standby could stream, and commits would wait for none"

const damage = "a power loss can damage the data"

// Settings is the whole table.
var Settings = slices.Concat(OfServer, OfRecovery)

// OfServer are the rows that concern a server in either role.
var OfServer = []Setting{
	{
		Name: "wal_level", Need: ForReplication, Good: []string{"replica", "logical"},
		Expected: "replica or logical",
		Bad:      "minimal", Harm: Alone,
	},
	{
		Name: "hot_standby", Need: ForReplication, Good: []string{"on"},
		Expected: "on: otherwise a standby cannot be asked anything",
	},
	{
		Name: "fsync", Need: ForCommits, Good: []string{"on"},
		Expected: "on: otherwise a crash loses acknowledged commits",
		Bad:      "off", Harm: damage,
	},
	{
		Name: "full_page_writes", Need: Advised, Good: []string{"on"},
		Expected: "on",
		Bad:      "off", Harm: damage,
	},
}

// OfRecovery are those that count only for a standby.
var OfRecovery = []Setting{
	{
		Name: "recovery_target_timeline", Need: ForReplication, Good: []string{"latest"},
		Expected: "latest: otherwise a standby does not follow a new primary",
	},
}

// Accepts reports whether a value, as PostgreSQL shows it, will do.
func (s Setting) Accepts(value string) bool { return slices.Contains(s.Good, value) }

// For returns the rows with a need.
func For(need Need) []Setting {
	return slices.DeleteFunc(slices.Clone(Settings), func(s Setting) bool { return s.Need != need })
}

// Names returns the names of some rows.
func Names(rows []Setting) (names []string) {
	for _, s := range rows {
		names = append(names, s.Name)
	}
	return names
}

// Harmed returns the row whose Bad value a setting is to get. value is in lower case, and a boolean is on or off.
func Harmed(name, value string) (Setting, bool) {
	for _, s := range Settings {
		if s.Name == name && s.Bad != "" && s.Bad == value {
			return s, true
		}
	}
	return Setting{}, false
}

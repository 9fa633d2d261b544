package parameters

import (
	"slices"
	"strings"
	"unicode"
)

// maxName is the longest name that PostgreSQL keeps whole (NAMEDATALEN).
const maxName = 63

// names parses a list whose names are separated by commas or white space. An invalid name is noted and left out.
func (p *Parameters) names(parameter, value string, valid func(string) bool) (names []string) {
	for _, name := range strings.FieldsFunc(value, func(r rune) bool { return r == ',' || unicode.IsSpace(r) }) {
		switch {
		case len(name) > maxName || !valid(name):
			if !p.IsWrong(parameter) {
				p.wrong(parameter, value)
			}
		case !slices.Contains(names, name):
			names = append(names, name)
		}
	}
	return names
}

const lowerCaseName = "abcdefghijklmnopqrstuvwxyz0123456789_"

// isPermanentSlot reports whether PostgreSQL takes the name for a slot, and the parameter slots does not use it.
func isPermanentSlot(name string) bool {
	return strings.Trim(name, lowerCaseName) == "" && !strings.HasPrefix(name, "pgsqlms_")
}

// isOutsider reports whether the name is that of one standby, and neither quoted nor a pattern.
func isOutsider(name string) bool {
	return strings.Trim(strings.ToLower(name), lowerCaseName+".-") == ""
}

package parameters

import (
	"slices"
	"strings"
	"unicode"
)

// maxName is the longest name that PostgreSQL keeps whole (NAMEDATALEN).
const maxName = 63

func (in *input) SlotNames() []string        { return in.names(isPermanentSlot) }
func (in *input) ApplicationNames() []string { return in.names(isOutsider) }

func (in *input) names(valid func(string) bool) (names []string) {
	for _, name := range strings.FieldsFunc(in.Text(), func(r rune) bool { return r == ',' || unicode.IsSpace(r) }) {
		switch {
		case len(name) > maxName || !valid(name):
			in.wrong = true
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

package query

import (
	"slices"
	"strings"
)

// reservedWords must be quoted to be used as a role name; see "SQL Key Words" in PostgreSQL's manual.
const reservedWords = `all analyse analyze and any array as asc asymmetric both case cast check collate column
constraint create current_catalog current_date current_role current_time current_timestamp current_user default
deferrable desc distinct do else end except false fetch for foreign from grant group having in initially intersect into
lateral leading limit localtime localtimestamp not null offset on only or order placing primary references returning
select session_user some symmetric system_user table then to trailing true union unique user using variadic when where
window with`

// RoleInSQL returns a role name as an SQL identifier, quoted if necessary.
func RoleInSQL(name string) string {
	const digits = "0123456789"
	plain := name != "" && strings.Trim(name, "abcdefghijklmnopqrstuvwxyz_"+digits) == "" &&
		!strings.Contains(digits, name[:1])
	if plain && !slices.Contains(strings.Fields(reservedWords), name) {
		return name
	}
	return quotedName(name)
}

func quotedName(name string) string { return `"` + strings.ReplaceAll(name, `"`, `""`) + `"` }

// Literal returns text as an SQL string constant, which is read alike with standard_conforming_strings on and off.
func Literal(text string) string {
	quoted := "'" + strings.NewReplacer("'", "''", `\`, `\\`).Replace(text) + "'"
	if strings.Contains(text, `\`) {
		return "E" + quoted
	}
	return quoted
}

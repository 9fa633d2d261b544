package arch

import "slices"

// partsOfPg names the packages whose types make up pg.Instance, and what each may import.
var partsOfPg = map[string][]string{
	"internal/pg/remote": {
		"internal/pg/conftext", "internal/pg/conninfo", "internal/pg/datadir", "internal/pg/query",
		"internal/pg/textparse", "internal/pg/wal", "internal/sys/runner",
	},
	"internal/pg/query": {
		"internal/pg/conninfo", "internal/pg/datadir", "internal/pg/libpq", "internal/pg/process",
		"internal/pg/textparse", "internal/pg/wal", "internal/sys/runner", "internal/text/pattern",
	},
	"internal/pg/datadir": {
		"internal/pg/conftext", "internal/pg/libpq", "internal/pg/process", "internal/pg/safefile",
		"internal/pg/serverlog", "internal/text/shellwords", "internal/pg/textparse", "internal/pg/wal",
		"internal/pg/walfile", "internal/sys/runner", "internal/text/pattern",
	},
}

// usesPartOfPg reports whether a package imports one of partsOfPg, and is pg or may import it. The methods of
// pg.Instance return their types.
func usesPartOfPg(from, ours string, allowed []string) bool {
	_, isPart := partsOfPg[ours]
	return isPart && (from == "internal/pg" || slices.Contains(allowed, "internal/pg"))
}

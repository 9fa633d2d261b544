package diagnosis

import (
	"fmt"
	"slices"
	"strings"

	"pgsqlms/internal/pg/unlogged"
	"pgsqlms/internal/sys/maybe"
	"pgsqlms/internal/text/console"
)

const UnloggedCheck = "unlogged"

// mostNamed is how many relations or databases a finding names.
const mostNamed = 10

// Unlogged are the unlogged tables and sequences, which are empty on every new primary. A table that is known to have
// no rows is left out.
type Unlogged struct {
	Count     int                `json:"count"`
	Relations []UnloggedRelation `json:"relations"`         // the first 100
	Unknown   string             `json:"unknown,omitempty"` // why count may be too low
}

// UnloggedRelation is one of them. A sequence that belongs to an unlogged table is left out.
type UnloggedRelation struct {
	Database string `json:"database"`
	Schema   string `json:"schema"`
	Name     string `json:"name"`
	Kind     string `json:"kind"` // `table`, `sequence`
}

// String returns the full name in quotes, with every control character escaped.
func (r UnloggedRelation) String() string {
	name := fmt.Sprintf("%q", r.Database+"."+r.Schema+"."+r.Name)
	if r.Kind != "table" {
		return r.Kind + " " + name
	}
	return name
}

// UnloggedOf returns the relations of a list; nil if there are none, or the list was not asked for.
func UnloggedOf(answer maybe.Result[unlogged.List]) *Unlogged {
	list, err := answer.Get()
	u := &Unlogged{Count: list.Count, Relations: []UnloggedRelation{}}
	for _, r := range list.Relations {
		u.Relations = append(u.Relations, UnloggedRelation(r))
	}
	var databases []string
	for _, one := range list.Unanswered {
		databases = append(databases, fmt.Sprintf("%q", one.Database))
	}
	switch {
	case maybe.Failure(err) != nil:
		u.Unknown = console.FirstLine(err)
	case len(databases) > 0:
		u.Unknown = fmt.Sprintf("%s could not be asked, %s: %s",
			console.Plural(len(databases), "database"), firstOf(databases, len(databases)), list.Unanswered[0].Cause)
	case u.Count == 0:
		return nil
	}
	return u
}

// Findings returns the warnings of a plan. empties says what empties the relations, as in "the switchover empties".
func (u *Unlogged) Findings(empties string) (found Findings) {
	if u == nil {
		return nil
	}
	const expected = "none whose rows are needed: they are in no WAL, so no standby has them"
	if u.Count > 0 {
		found.Warn(UnloggedCheck, "",
			fmt.Sprintf("%s %s: %s", empties, console.Plural(u.Count, "unlogged relation"),
				relationNames(u.Relations, u.Count)),
			expected, "to keep the rows of a table, first run ALTER TABLE ... SET LOGGED on the primary")
	}
	if u.Unknown != "" {
		found.Warn(UnloggedCheck, "", empties+" unlogged tables, and not all of them are known: "+u.Unknown,
			expected, "run the command on the primary's node; or ask in each database: select relname from pg_class "+
				"where relpersistence = 'u'")
	}
	return found
}

// Loss names what is lost with them; empty for nothing.
func (u *Unlogged) Loss() string {
	switch {
	case u == nil:
		return ""
	case u.Count == 0:
		return "the rows of any unlogged tables, which could not be listed"
	case u.Unknown != "":
		return "the contents of the unlogged " + relationNames(u.Relations, u.Count) + ", and perhaps of others"
	}
	return "the contents of the unlogged " + relationNames(u.Relations, u.Count)
}

// Since names the relations that a confirmed plan did not show; empty if there are none. A plan that could not name
// them all has said so, and stands for any.
func (u *Unlogged) Since(agreed *Unlogged) string {
	if agreed == nil {
		agreed = &Unlogged{}
	}
	if u == nil || agreed.Unknown != "" || agreed.Count > len(agreed.Relations) {
		return ""
	}
	more := slices.DeleteFunc(slices.Clone(u.Relations), func(r UnloggedRelation) bool {
		return slices.Contains(agreed.Relations, r)
	})
	if len(more) == 0 {
		return ""
	}
	return "since you were asked, more unlogged relations would be emptied: " + relationNames(more, len(more))
}

func relationNames(relations []UnloggedRelation, count int) string {
	var all []string
	for _, r := range relations {
		all = append(all, r.String())
	}
	return firstOf(all, count)
}

// firstOf lists the first of count names.
func firstOf(names []string, count int) string {
	names = names[:min(len(names), mostNamed)]
	if count > len(names) {
		return fmt.Sprintf("%s and %d more", strings.Join(names, ", "), count-len(names))
	}
	return strings.Join(names, ", ")
}

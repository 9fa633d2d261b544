package settings

import (
	"maps"
	"strings"

	"pgsqlms/internal/pg/conftext"
	"pgsqlms/internal/pg/query"
	"pgsqlms/internal/text/shell"
)

// The custom settings in which a node notes what it has done. query.Report reads the first two.
const (
	notePrefix  = "pgsqlms."
	appliedNote = notePrefix + "settings"
	refusedNote = notePrefix + "settings_refused"
)

// Notes say what a node has made of the wanted settings.
type Notes struct {
	Applied List // with digests of hidden values; a stored note may have the values instead
	refused List // by name: the request, and the reason; see refusal
}

// NotesOf returns the notes that a running instance has loaded.
func NotesOf(r *query.Report) Notes { return parseNotes(r.SettingsApplied, r.SettingsRefused) }

// AppliedIn returns the settings that the agent has written to a node's files.
func AppliedIn(c conftext.Configuration) List {
	return parseNotes(c.Settings[appliedNote].Value, "").Applied
}

// WithoutNotes returns the text of postgresql.auto.conf without the agent's notes and marked values. The
// cluster's settings that it has applied stay.
func WithoutNotes(text string) string {
	text = string(autoConf(text).recycling().lowered()) // nothing would end the pause without its note
	notes := autoConf(text).values()
	for name := range notes {
		if autoConf(text).sources(name).Authorship().Agents { // without its mark it would pass for the user's
			text = conftext.Without(text, name)
		}
	}
	maps.DeleteFunc(notes, func(name, _ string) bool { return !strings.HasPrefix(name, notePrefix) })
	return conftext.Without(text, Names(notes)...)
}

// parseNotes reads the two notes. One that somebody has damaged counts as empty, so it is written again.
func parseNotes(applied, refused string) (n Notes) {
	n.Applied, _ = Parse(applied)
	n.refused, _ = Parse(refused)
	return n
}

// list returns the notes as settings, without an empty one.
func (n Notes) list() List {
	list := List{}
	for name, note := range map[string]List{appliedNote: n.Applied, refusedNote: n.refused} {
		if len(note) > 0 {
			list[name] = note.String()
		}
	}
	return list
}

// after returns the notes once the wanted settings are written, apart from those that were refused for these reasons.
func (n Notes) after(wanted, reasons List) Notes {
	next := Notes{Applied: wanted.With(nil, Names(reasons)...), refused: List{}}
	for name, why := range reasons {
		next.refused[name] = refusal(wanted, name, why)
		if value, set := n.Applied[name]; set {
			next.Applied[name] = value
		}
	}
	next.Applied = next.Applied.withDigests()
	return next
}

// refusal returns the note for a wanted change that is refused.
func refusal(wanted List, name, why string) string {
	return request(wanted, wanted.asNoted(), name) + wanted.notedReason(why)
}

// request identifies what is wanted of a setting, so that the refusal of one value is not taken for that of the next. A
// value that the rules refuse may be a secret, and is left out.
func request(wanted, noted List, name string) string {
	if value, set := wanted[name]; set && (name == Access || Refuse(name, value) == nil) {
		return shell.Exact(noted[name]) + ": "
	}
	return ": "
}

// Missing returns the wanted changes that the node has not made: those that it has refused, with their reasons, and the
// names of the others.
func (n Notes) Missing(wanted List) (refused List, waiting []string) {
	refused, noted := List{}, wanted.asNoted()
	for _, name := range Names(wanted, n.Applied) {
		for _, values := range []List{noted, wanted} { // a stored note may have the value, not its digest
			if why, found := strings.CutPrefix(n.refused[name], request(wanted, values, name)); found {
				refused[name] = wanted.readableReason(why)
			}
		}
	}
	for _, name := range noted.Differing(n.Applied.withDigests()) {
		if _, found := refused[name]; !found {
			waiting = append(waiting, name)
		}
	}
	return refused, waiting
}

package diagnosis

import (
	"slices"
	"strings"

	"pgsqlms/internal/election"
	"pgsqlms/internal/pg"
	"pgsqlms/metadata"
)

// listFixed is the code of a list that the agent is to keep, and cannot change.
const listFixed Code = "sync-fixed"

var listConditions = []Condition{
	{Code: listFixed, Check: "synchronous", Level: LevelWarning, Shown: InStatus | InCheck,
		Find: func(d *Diagnosis) []Case {
			const name = "synchronous_standby_names"
			mode := d.Resource.Params[metadata.Sync]
			if mode == "" {
				return nil
			}
			found := metadata.StartOpts + " sets " + name + ", which " + metadata.Sync + "=" + mode + " leaves to the agent: it cannot change the list"
			const expected = "no such option: commits wait for a lost standby until the list is changed"
			if rest, set := withoutOption(d.Resource.Params[metadata.StartOpts], name); set {
				return report(found, expected, changeStartOpts(d.Resource.Name, rest)+"; then "+restartOn(""))
			}
			for _, c := range d.Checkups { // the option is gone, and a server still runs with it
				if c.Err == nil && c.Places[name] == metadata.StartOpts {
					return report(found, expected, restartOn(""))
				}
			}
			return nil
		}},
	{Code: wishAmiss, Check: "synchronous", Level: LevelWarning, Shown: InStatus | InCheck, Find: (*Diagnosis).wishAmiss},
}

// wishAmiss is the code of a parameter sync_standbys that does not do what it says.
const wishAmiss Code = "sync-standbys"

func (d *Diagnosis) wishAmiss() []Case {
	text, nodes := d.Resource.Params[metadata.SyncStandbys], d.NodeNames()
	found, set := metadata.SyncStandbys+"='"+text+"'", "crm_resource -r "+d.Resource.Name+" --set-parameter "
	todo := set + metadata.SyncStandbys + " --parameter-value 'ANY 1 (*)', or your own list"
	wish, err := election.ParseWish(text)
	switch strangers := strangersIn(wish.Names, nodes); {
	case text == "":
		return nil
	case d.Resource.Params[metadata.Sync] == "":
		return report(found+" has no effect", "the parameter "+metadata.Sync+", too", set+metadata.Sync+" --parameter-value "+metadata.SyncStrict)
	case err != nil:
		return report(found+" cannot be read: the list of standbys may stay as it is, also if one is lost", "a list such as ANY 2 (*) or FIRST 1 (n1, n2)", todo)
	case len(strangers) > 0:
		return report(found+": "+strings.Join(strangers, ", ")+" is no node", "some of "+strings.Join(nodes, ", "), todo)
	}
	servers := slices.DeleteFunc(nodes, func(node string) bool { return d.KeptOffBy(node) != "" })
	return reportIf(wish.Need >= len(servers), found+" asks for more standbys than there are", "a number below that of the nodes that run PostgreSQL", todo)
}

// strangersIn are the names of a list of standbys that are no node's.
func strangersIn(names, nodes []string) []string {
	return slices.DeleteFunc(slices.Clone(names), func(name string) bool {
		return name == "*" || slices.ContainsFunc(nodes, func(node string) bool { return strings.EqualFold(node, name) })
	})
}

// withoutOption are the words of start_opts without those that set a setting, and whether there are such.
func withoutOption(startOpts, name string) (rest []string, set bool) {
	words, err := pg.SplitOptions(startOpts)
	if err != nil {
		return nil, false // a start says so
	}
	for n := 0; n < len(words); n++ {
		taken, text := 1, ""
		switch word := words[n]; {
		case word == "-c" && n+1 < len(words):
			taken, text = 2, words[n+1]
		case strings.HasPrefix(word, "-c"), strings.HasPrefix(word, "--"):
			text = word[2:]
		}
		if found, _, _ := strings.Cut(text, "="); strings.EqualFold(strings.ReplaceAll(found, "-", "_"), name) {
			set = true
		} else {
			rest = append(rest, words[n:n+taken]...)
		}
		n += taken - 1
	}
	return rest, set
}

// changeStartOpts is the command that gives the parameter these words.
func changeStartOpts(resource string, words []string) string {
	if len(words) == 0 {
		return "crm_resource -r " + resource + " --delete-parameter " + metadata.StartOpts
	}
	escape := strings.NewReplacer(`\`, `\\`, `"`, `\"`, "$", `\$`, "`", "\\`")
	quoted := make([]string, len(words))
	for n, word := range words {
		if quoted[n] = word; word == "" || strings.ContainsAny(word, " \t\n\r'\"\\$`;&|<>()~#*?") {
			quoted[n] = `"` + escape.Replace(word) + `"`
		}
	}
	value := strings.ReplaceAll(strings.Join(quoted, " "), "'", `'\''`)
	return "crm_resource -r " + resource + " --set-parameter " + metadata.StartOpts + " --parameter-value '" + value + "'"
}

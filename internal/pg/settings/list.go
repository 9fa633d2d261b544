package settings

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"pgsqlms/internal/text/shell"
	"pgsqlms/internal/text/shellwords"
)

// List maps the names of settings, in lower case, to their values.
type List map[string]string

// Parse reads words of the form name=value that are quoted as for a shell. Its errors quote no value.
func Parse(text string) (List, error) {
	words, err := shellwords.Split(text)
	if err != nil {
		return nil, errors.New("found a quotation that does not end or an unquoted special character, expected words " +
			"quoted as for a shell")
	}
	return FromWords(words)
}

// FromWords reads words of the form name=value. Its errors quote no value.
func FromWords(words []string) (List, error) {
	list := List{}
	for n, word := range words {
		name, value, found := strings.Cut(word, "=")
		name, err := Name(name)
		if !found || err != nil {
			return nil,
				fmt.Errorf(
					"word %d does not begin with a setting's name and =, expected NAME=VALUE, as in work_mem=64MB", n+1)
		}
		if _, twice := list[name]; twice {
			return nil, fmt.Errorf("found %s twice, expected each setting once", name)
		}
		list[name] = value
	}
	return list, nil
}

// Name returns a setting's name in lower case, or an error if a configuration file cannot hold it (guc-file.l).
func Name(text string) (string, error) {
	name := strings.ToLower(text)
	parts := strings.Split(name, ".")
	if len(parts) > 2 || slices.ContainsFunc(parts, func(part string) bool {
		return part == "" || part[0] <= '9' || strings.Trim(part, "abcdefghijklmnopqrstuvwxyz_0123456789") != ""
	}) {
		return "", errors.New("expected the name of a setting, such as work_mem or pg_stat_statements.max")
	}
	return name, nil
}

// Names returns the sorted names of the settings in any of the lists.
func Names(lists ...List) (names []string) {
	for _, list := range lists {
		names = slices.AppendSeq(names, maps.Keys(list))
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// String returns the text that Parse reads.
func (l List) String() string {
	var words []string
	for _, name := range Names(l) {
		words = append(words, name+"="+shell.Exact(l[name]))
	}
	return strings.Join(words, " ")
}

// With returns a copy of the list with the settings of set, and without those of unset.
func (l List) With(set List, unset ...string) List {
	changed := List{}
	maps.Copy(changed, l)
	maps.Copy(changed, set)
	for _, name := range unset {
		delete(changed, name)
	}
	return changed
}

// Differing returns the sorted names of the settings that only one of the lists has, or that have different values.
func (l List) Differing(other List) []string {
	return slices.DeleteFunc(Names(l, other), func(name string) bool {
		ours, here := l[name]
		theirs, there := other[name]
		return here == there && ours == theirs
	})
}

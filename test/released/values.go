package released

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
)

// How the fields of the commands' JSON are compared, by their names. Any other field must have the same value.
var (
	// worded are for people. They may be reworded, and must not become empty.
	worded = strings.Fields("text to_do found expected what verdict source why_there")

	// measured differ from one call to the next, or count what a later release adds to. They must keep their type.
	measured = strings.Fields(`time since begun ended primary_since time_is_a_bound begun_is_a_bound seconds
		took_seconds without_primary_seconds without_commits_seconds behind_seconds archived_seconds away_seconds
		bytes_to_copy_or_fetch errors warnings unknown notes`)

	// retold are lists that each release fills from its own sources. They must not become empty.
	retold = strings.Fields("steps spent")

	// proved are false where a release cannot tell, so they may become true.
	proved = strings.Fields("acknowledged_commits_kept")
)

// Lost says what a script would miss in the newest JSON of a command that it had in a release's JSON of the same
// situation. More fields, more items of a list, and values in the place of null are no loss.
func Lost(older, newest []byte) ([]string, error) {
	for _, text := range [][]byte{older, newest} {
		if kindOf(text) != '{' || !json.Valid(text) {
			return nil, fmt.Errorf("found %q, expected a JSON object", text)
		}
	}
	return lost("", "", older, newest), nil
}

// kindOf is one character for each type of a JSON value; 0 for none.
func kindOf(value json.RawMessage) byte {
	value = bytes.TrimSpace(value)
	switch {
	case len(value) == 0:
		return 0
	case value[0] == 'f':
		return 't'
	case value[0] == '-' || value[0] >= '0' && value[0] <= '9':
		return '0'
	}
	return value[0]
}

func compact(value json.RawMessage) string {
	var b bytes.Buffer
	_ = json.Compact(&b, value) // a missing value is empty
	return b.String()
}

func isEmpty(value json.RawMessage) bool {
	return slices.Contains([]string{`""`, "[]", "{}"}, compact(value))
}

// lost compares the values of the field of that name. The whole text is valid JSON.
func lost(path, name string, older, newest json.RawMessage) []string {
	kind, kept := kindOf(older), false
	switch {
	case kind == 'n':
		kept = kindOf(newest) != 0
	case kind != kindOf(newest):
	case slices.Contains(measured, name):
		kept = true
	case slices.Contains(retold, name), kind == '"' && slices.Contains(worded, name):
		kept = isEmpty(older) || !isEmpty(newest)
	case kind == '{':
		return lostFields(path, older, newest)
	case kind == '[':
		return lostItems(path, name, older, newest)
	default:
		kept = compact(older) == compact(newest) || slices.Contains(proved, name) && compact(newest) == "true"
	}
	if kept {
		return nil
	}
	return []string{fmt.Sprintf("%s was %s, and is %q", path, compact(older), compact(newest))}
}

func lostFields(path string, older, newest json.RawMessage) (all []string) {
	var had, has map[string]json.RawMessage
	_, _ = json.Unmarshal(older, &had), json.Unmarshal(newest, &has)
	for _, name := range slices.Sorted(maps.Keys(had)) {
		all = append(all, lost(path+"."+name, name, had[name], has[name])...)
	}
	return all
}

// lostItems gives each older item the most similar one of the newest that is left.
func lostItems(path, name string, older, newest json.RawMessage) (all []string) {
	var had, has []json.RawMessage
	_, _ = json.Unmarshal(older, &had), json.Unmarshal(newest, &has)
	for n, item := range had {
		at := fmt.Sprintf("%s[%d]", path, n)
		best, least := -1, lost(at, name, item, nil)
		for m, other := range has {
			if found := lost(at, name, item, other); best < 0 || len(found) < len(least) {
				best, least = m, found
			}
		}
		if all = append(all, least...); len(least) == 0 && best >= 0 {
			has = slices.Delete(has, best, best+1)
		}
	}
	return all
}

// Package guards proves that each listed guard is tested: it takes the guard out, and expects its tests to fail.
// README.md describes the lists and the command.
package guards

import (
	"errors"
	"fmt"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

// Guard is an entry of a list.
type Guard struct {
	Name     string
	List     string // the name of its file, without the extension
	Prevents string
	Edits    []Edit
	Tests    []Test
}

// Edit replaces text in the body of a function.
type Edit struct {
	File, Function string
	Old, New       string
}

// Test is a test or subtest that must fail without a guard.
type Test struct {
	Dir, Name string
	Says      string // what its output must contain then
}

var validName = regexp.MustCompile(`^[a-z0-9][a-z0-9-]*$`)

// Read returns the guards of all lists in the checkout.
func Read(root string) ([]Guard, error) {
	files, err := filepath.Glob(filepath.Join(root, "test/guards/lists/*.txt"))
	if err != nil {
		return nil, err
	}
	var all []Guard
	for _, file := range files {
		text, err := os.ReadFile(file)
		if err != nil {
			return nil, err
		}
		if all, err = appendList(all, strings.TrimSuffix(filepath.Base(file), ".txt"), string(text)); err != nil {
			return nil, fmt.Errorf("%s: %w", file, err)
		}
	}
	if len(all) == 0 {
		return nil, fmt.Errorf("no guards are listed below %s", root)
	}
	return all, nil
}

func appendList(all []Guard, list, text string) ([]Guard, error) {
	for paragraph := range strings.SplitSeq(text, "\n\n") {
		e := entry{List: list}
		for line := range strings.Lines(paragraph) {
			key, value, _ := strings.Cut(strings.TrimSpace(line), " ")
			if key == "" || key == "#" {
				continue
			}
			if err := e.add(key, strings.TrimSpace(value)); err != nil {
				return nil, fmt.Errorf("guard %s: %w", e.Name, err)
			}
		}
		switch {
		case e.lastKey == "":
			continue
		case len(e.Tests) == 0:
			return nil, fmt.Errorf("guard %s has no test", e.Name)
		case slices.ContainsFunc(all, func(g Guard) bool { return g.Name == e.Name }):
			return nil, fmt.Errorf("guard %s is listed twice", e.Name)
		}
		all = append(all, e.Guard)
	}
	return all, nil
}

// mayFollow has the keys that may come after each key.
var mayFollow = map[string][]string{
	"":         {"guard"},
	"guard":    {"prevents"},
	"prevents": {"prevents", "in"},
	"in":       {"old"},
	"old":      {"old", "new"},
	"new":      {"new", "old", "in", "test"},
	"test":     {"test", "says"},
	"says":     {"test"},
}

// entry is a guard that is being read.
type entry struct {
	Guard
	lastKey        string
	file, function string
}

func (e *entry) add(key, value string) error {
	if !slices.Contains(mayFollow[e.lastKey], key) {
		return fmt.Errorf("found %q, expected one of %q", key, mayFollow[e.lastKey])
	}
	words := strings.Fields(value)
	if (key == "in" || key == "test") && len(words) != 2 {
		return fmt.Errorf("%q needs a path and a name", key)
	}
	switch key {
	case "guard":
		if e.Name = value; !validName.MatchString(value) {
			return errors.New("a name has only lower-case letters, digits and hyphens")
		}
	case "prevents":
		e.Prevents = strings.TrimSpace(e.Prevents + " " + value)
	case "in":
		e.file, e.function = path.Clean(words[0]), words[1]
	case "old":
		if e.lastKey != key {
			e.Edits = append(e.Edits, Edit{File: e.file, Function: e.function})
		}
		appendLine(&e.Edits[len(e.Edits)-1].Old, value)
	case "new":
		appendLine(&e.Edits[len(e.Edits)-1].New, value)
	case "test":
		e.Tests = append(e.Tests, Test{Dir: path.Clean(words[0]), Name: words[1]})
	case "says":
		e.Tests[len(e.Tests)-1].Says = value
	}
	e.lastKey = key
	return nil
}

func appendLine(text *string, line string) { *text = strings.TrimSpace(*text + "\n" + line) }

// Select returns the guards that have one of the names, or are in a list of that name. No name selects all.
func Select(all []Guard, names []string) ([]Guard, error) {
	for _, name := range names {
		if !slices.ContainsFunc(all, func(g Guard) bool { return g.Name == name || g.List == name }) {
			return nil,
				fmt.Errorf("there is no guard or list %s; the lists are the files in test/guards/lists, without .txt, "+
					"and their lines \"guard NAME\" name the guards", name)
		}
	}
	return slices.DeleteFunc(slices.Clone(all), func(g Guard) bool {
		return len(names) > 0 && !slices.Contains(names, g.Name) && !slices.Contains(names, g.List)
	}), nil
}

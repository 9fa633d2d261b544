package rejoin

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
)

// pgBackRest holds the options of archive-get that say where the repository is and how to reach it.
type pgBackRest struct{ options []string }

// repositoryOptions are the prefixes of those options.
var repositoryOptions = []string{
	"--stanza", "--config", "--no-config", "--repo", "--no-repo", "--reset-repo", "--cmd-ssh",
}

// readPgBackRest reads the arguments of restore_command.
func readPgBackRest(words []string) (p pgBackRest) {
	for n, word := range words {
		if !slices.ContainsFunc(repositoryOptions, func(start string) bool { return strings.HasPrefix(word, start) }) {
			continue
		}
		if !strings.Contains(word, "=") && n+1 < len(words) && isOptionValue(words[n+1]) {
			word += "=" + words[n+1]
		}
		p.options = append(p.options, word)
	}
	return p
}

// isOptionValue reports whether a word after an option is that option's value.
func isOptionValue(word string) bool {
	return word != "archive-get" && !strings.HasPrefix(word, "-") && !strings.HasPrefix(word, "%")
}

func (p pgBackRest) hasBackup(ask runFunc) error {
	text, err := ask(append(slices.Clone(p.options), "--output=json", "--log-level-console=off", "info"))
	if err != nil {
		return err
	}
	var stanzas []struct {
		Backup []struct{}
		Status struct{ Message string }
	}
	if err := json.Unmarshal([]byte(text), &stanzas); err != nil {
		return fmt.Errorf("pgbackrest info: %w", err)
	}
	switch {
	case len(stanzas) == 0:
		return errors.New("pgbackrest info shows no stanza")
	case len(stanzas[0].Backup) == 0:
		return fmt.Errorf("pgbackrest info says: %s", stanzas[0].Status.Message)
	}
	return nil
}

func (pgBackRest) delta(runFunc) (deltaRestore, error) { return deltaRestore{possible: true}, nil }

func (p pgBackRest) restoreArgs(to restoreTarget) []string {
	return append(slices.Clone(p.options), "--pg1-path="+to.dir, "--type=standby", "--delta",
		"--log-level-console=detail", "restore")
}

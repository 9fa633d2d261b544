package newdata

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

// stanzaInfo is a stanza in the output of pgbackrest info.
type stanzaInfo struct {
	Backup []struct{ Database databaseKey } // the oldest first
	DB     []struct {
		databaseKey
		System json.Number `json:"system-id"`
	}
	Status struct{ Message string }
}

// databaseKey names one of the database systems that a stanza has had in a repository.
type databaseKey struct {
	ID         int
	Repository int `json:"repo-key"`
}

func (p pgBackRest) lastBackup(ask runFunc) (system string, err error) {
	text, err := ask(append(slices.Clone(p.options), "--output=json", "--log-level-console=off", "info"))
	if err != nil {
		return "", err
	}
	var stanzas []stanzaInfo
	if err := json.Unmarshal([]byte(text), &stanzas); err != nil {
		return "", fmt.Errorf("pgbackrest info: %w", err)
	}
	switch {
	case len(stanzas) == 0:
		return "", errors.New("pgbackrest info shows no stanza")
	case len(stanzas[0].Backup) == 0:
		return "", fmt.Errorf("pgbackrest info says: %s", stanzas[0].Status.Message)
	}
	return stanzas[0].restoredSystem(), nil
}

// restoredSystem returns the system identifier of the backup that a restore takes: the last of the first repository
// that has one.
func (s stanzaInfo) restoredSystem() string {
	last := s.Backup[0].Database
	for _, backup := range s.Backup {
		if backup.Database.Repository <= last.Repository {
			last = backup.Database
		}
	}
	for _, db := range s.DB {
		if db.databaseKey == last {
			return db.System.String()
		}
	}
	return ""
}

func (pgBackRest) delta(runFunc) (deltaRestore, error) { return deltaRestore{possible: true}, nil }

func (p pgBackRest) restoreArgs(to restoreTarget) []string {
	return append(slices.Clone(p.options), "--pg1-path="+to.dir, "--type=standby", "--delta",
		"--log-level-console=detail", "restore")
}

package process

import (
	"slices"
	"strings"
	"syscall"
)

// HasConflict reports whether the title of the startup process shows a recovery conflict. PostgreSQL then appends
// "waiting" to it, unless update_process_title is off. "waiting for" a file means something else.
func (t *Table) HasConflict() bool {
	r, err := t.recoveryProcesses()
	return err == nil && r.startup != 0 && t.showsConflict(r.startup)
}

func (t *Table) showsConflict(startup int) bool {
	_, doing := parseTitle(t.title(startup))
	return strings.HasSuffix(" "+doing, " waiting")
}

// EndBusySessions terminates the sessions whose titles show a statement or an open transaction, as
// pg_terminate_backend() does, and returns their process IDs.
func (t *Table) EndBusySessions() ([]int, error) {
	found, err := t.Processes()
	if err != nil {
		return nil, err
	}
	busy := slices.DeleteFunc(found.Children, func(pid int) bool { return !isBusySession(t.title(pid)) })
	return busy, t.Signal(syscall.SIGTERM, busy...)
}

// isBusySession reports whether a title is that of a session which has logged in, and is not idle.
func isBusySession(title string) bool {
	if kind, _ := parseTitle(title); kind != "" || !strings.HasPrefix(title, childTitle) {
		return false
	}
	words := strings.Fields(strings.TrimRight(title, "\x00 "))
	origin := slices.IndexFunc(words, isOrigin)
	if origin < 0 || origin == len(words)-1 {
		return false
	}
	doing := words[origin+1:]
	logsIn := slices.Contains([]string{"initializing", "authentication", "startup"}, doing[0])
	return !logsIn && !slices.Equal(doing, []string{"idle"})
}

// isOrigin reports whether a word of a title is a client's address.
func isOrigin(word string) bool { return word == "[local]" || strings.HasSuffix(word, ")") }

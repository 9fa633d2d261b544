// Package serverlog finds in a server's log output why it exited. Only the log says so: the exit code is 1 for every cause.
package serverlog

import (
	"cmp"
	"slices"
	"strings"

	"pgsqlms/internal/command"
)

// EnglishOnly has a server that is run for its answer complain in the language that complaint reads.
const EnglishOnly = "lc_messages=C"

// ExitReason returns what a server's output says of why it gave up, or else its first line.
func ExitReason(output string) string { return cmp.Or(FatalIn(output), command.FirstLine(output)) }

var (
	// summaries are errors whose cause is in a line of level LOG before them.
	summaries = []string{"contains errors", "could not create any ", "could not load ", "no socket created"}

	// nonServerErrors begin the errors that end a connection or the WAL receiver, and not the server.
	nonServerErrors = []string{
		"the database system is ", "terminating ", "could not connect to the primary", "could not receive data from WAL stream",
		"could not start WAL streaming", "invalid connection string", "streaming replication receiver ",
	}

	// routine begin the lines of level LOG that tell of no error.
	routine = []string{"skipping missing", "starting PostgreSQL", "listening on ", "redirecting log output", "ending log output"}
)

// FatalIn returns the last error of level FATAL or PANIC, with its cause or detail; empty if there is none.
func FatalIn(output string) (fatal string) {
	logged, follows := "", false
	for line := range strings.Lines(output) {
		level, text := message(line)
		switch {
		case level == "DETAIL" && follows:
			fatal += ": " + strings.TrimSuffix(text, ".")
		case level == "LOG" && logged == "" && !beginsWithAny(text, routine):
			logged, _, _ = strings.Cut(text, ", near token") // the token may be a part of a password
		}
		if follows = (level == "FATAL" || level == "PANIC") && !beginsWithAny(text, nonServerErrors); follows {
			fatal = text
			if logged != "" && slices.ContainsFunc(summaries, func(s string) bool { return strings.Contains(text, s) }) {
				fatal = logged + " (" + text + ")"
			}
		}
	}
	return fatal
}

// message takes a line of the log apart, whatever log_line_prefix puts before the level.
func message(line string) (level, text string) {
	first := len(line)
	for _, one := range []string{"LOG", "DETAIL", "FATAL", "PANIC"} {
		if at := strings.Index(line, one+":  "); at >= 0 && at < first {
			first, level, text = at, one, strings.TrimSpace(line[at+len(one)+1:])
		}
	}
	return level, text
}

func beginsWithAny(text string, prefixes []string) bool {
	return slices.ContainsFunc(prefixes, func(prefix string) bool { return strings.HasPrefix(text, prefix) })
}

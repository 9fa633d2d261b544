// Package serverlog finds in a server's log output why it exited. Only the log says so: the exit code is 1 for every
// cause.
package serverlog

import (
	"cmp"
	"slices"
	"strings"
	"sync"

	"pgsqlms/internal/pg/wording"
	"pgsqlms/internal/sys/runner"
)

// EnglishOnly is the setting that makes a server log in English, which this package parses.
const EnglishOnly = "lc_messages=C"

// ExitReason returns why a server exited according to its output, or else the first line.
func ExitReason(output string) string { return cmp.Or(FatalIn(output), runner.FirstLine(output)) }

var (
	// summaries are errors whose real cause is in an earlier line of level LOG.
	summaries = []string{"contains errors", "could not create any ", "could not load ", "no socket created"}

	// nonServerErrors are prefixes of errors that end a connection or the WAL receiver, but not the server.
	nonServerErrors = []string{
		"the database system is ", "terminating ", "could not connect to the primary",
		"could not receive data from WAL stream",
		"could not start WAL streaming", "invalid connection string", "streaming replication receiver ",
	}

	// routine are prefixes of LOG lines that report no error.
	routine = []string{
		"skipping missing", "listening on ", "redirecting log output", "ending log output",
		"statement: ", "duration: ", "execute ",
	}
)

// FatalIn returns the last error of level FATAL or PANIC in the server's last run, with its cause or detail; empty if
// there is none.
func FatalIn(output string) (fatal string) {
	logged, follows := "", false
	for line := range strings.Lines(lastRun(output)) {
		level, text := message(line)
		switch {
		case level == "DETAIL" && follows:
			fatal += ": " + strings.TrimSuffix(text, ".")
		case level == "LOG" && logged == "" && !beginsWithAny(text, routine):
			logged, _, _ = strings.Cut(text, ", near token") // the token may be a part of a password
		}
		if follows = (level == "FATAL" || level == "PANIC") && !beginsWithAny(text, nonServerErrors); follows {
			fatal = text
			if logged != "" && slices.ContainsFunc(summaries, func(s string) bool {
				return strings.Contains(text, s)
			}) {
				fatal = logged + " (" + text + ")"
			}
		}
	}
	return fatal
}

// CrashIn returns the error that has ended the replay in the server's last run, with its level; empty if there is none.
// The FATAL of a client's session is none: the postmaster must have reported the end of the startup process.
func CrashIn(output string) string {
	before, after, crashed := strings.Cut(lastRun(output), "LOG:  startup process (PID ")
	fatal := FatalIn(before)
	switch {
	case !crashed || fatal == "" || strings.Contains(runner.FirstLine(after), "by signal 9"):
		// a killed process logs nothing
		return ""
	case strings.Contains(before, "PANIC:  "):
		return "PANIC: " + fatal
	}
	return "FATAL: " + fatal
}

// lastRun returns the output of the server's last run: the logging collector may append to the file of an earlier one.
// PostgreSQL 12 does not mark a start in that file. There a run begins with the first message after a shutdown, other
// than a late connection's error.
func lastRun(output string) string {
	if start := strings.LastIndex(output, "starting PostgreSQL"); start >= 0 {
		return output[start:]
	}
	start, offset, ended := 0, 0, false
	for line := range strings.Lines(output) {
		if level, text := message(line); level != "" && level != "DETAIL" && !beginsWithAny(text, nonServerErrors) {
			if ended {
				start = offset
			}
			ended = level == "LOG" && strings.HasSuffix(text, "database system is shut down")
		}
		offset += len(line)
	}
	return output[start:]
}

// message splits a log line into level and text. It has none for a line that may quote a row or a statement, such as
// one of level ERROR, or one that continues a message.
func message(line string) (level, text string) {
	_, label, text := english().Cut(line)
	level, _, _ = strings.Cut(label, ":")
	if line[0] == '\t' || !slices.Contains([]string{"LOG", "DETAIL", "FATAL", "PANIC"}, level) {
		return "", ""
	}
	return level, strings.TrimSpace(text)
}

var english = sync.OnceValue(func() *wording.Catalog { return wording.New(nil, nil) })

func beginsWithAny(text string, prefixes []string) bool {
	return slices.ContainsFunc(prefixes, func(prefix string) bool { return strings.HasPrefix(text, prefix) })
}

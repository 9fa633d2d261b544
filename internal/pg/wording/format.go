package wording

import (
	"slices"
	"strings"

	"pgsqlms/internal/text/pattern"
	"pgsqlms/internal/text/secret"
)

// These say of an English format string, in lower case, whether its arguments are kept.
var (
	// operation are the words of messages about the WAL, replication, files, memory, sockets and logins.
	operation = []string{
		"%x/%x", "%x/%08x", "wal", "write-ahead", "xlog", "redo", "log segment", "resource manager", "checkpoint",
		"restartpoint", "recovery", "completed transaction", "timeline", "archive", "backup", "wraparound",
		"standby", "primary server", "replication", "streaming",
		"%m", "file", "directory", "library", "block %u", "shared memory", "semaphores", "system call",
		"pid", "signal", "postmaster", "postgresql", "database system", "database cluster",
		"socket", "listening", "connection", "ssl", "certificate", "authentication", "pg_hba",
	}

	// administration are those of messages that are about the operation, unless they answer a statement.
	administration = []string{"parameter", "role", "database", "process", "worker", "slot", "vacuum", "checksum"}

	// quotations are in those of both kinds that may quote a statement, a row, a command or a secret.
	quotations = []string{
		"statement", "query", "portal", "$%d", "(lsn)", "for reading", "for writing", "server file", "format string",
		"key %s", "row %s", "tuple %s", "identity %s", `command "%s`, "command was:", "connection string",
		"token too long", "name=value", "connection matched", `configuration file "%s": "%s"`,
	}

	punctuation = pattern.New(`[^\w%/-]+`)
	conversion  = pattern.New(`%(\d+\$)?[-+#0]*[\d*$]*(\.[\d*$]+)?[hlzjt]*[a-zA-Z%]`)
)

// distinctive is how many bytes of its own a format needs, so that an application's message does not match by chance.
const distinctive = 16

// format is a line of a format string.
type format struct {
	english     string
	conversions []string // such as %s
	literals    []string // around them
	letters     int      // the length of those
}

func newFormat(text, english string) *format {
	f := &format{english: english, conversions: conversion.FindAllString(text), literals: conversion.Split(text)}
	f.letters = len(strings.TrimSpace(strings.Join(f.literals, "")))
	return f
}

// matches reports whether a line is of this format. Each argument but the last ends where the next literal first is.
func (f *format) matches(line string) bool {
	rest, found := strings.CutPrefix(line, f.literals[0])
	for n := 0; found && n < len(f.conversions); n++ {
		var argument string
		if n == len(f.conversions)-1 {
			argument, found = strings.CutSuffix(rest, f.literals[n+1])
			rest = ""
		} else {
			argument, rest, found = strings.Cut(rest, f.literals[n+1])
		}
		kind := f.conversions[n][len(f.conversions[n])-1:]
		found = found && (strings.Contains("scm%", kind) || strings.Trim(argument, " -.x0123456789abcdefABCDEF") == "")
	}
	return found && rest == ""
}

// keepsArguments reports whether a line of this format, behind that label, is the server's own as a whole.
func (f *format) keepsArguments(label string) bool {
	if len(f.conversions) == 0 {
		return true
	}
	english := strings.ToLower(f.english)
	if f.letters < distinctive || slices.ContainsFunc(quotations, func(q string) bool {
		return strings.Contains(english, q)
	}) {
		return false
	}
	words := " " + punctuation.ReplaceAllString(english, " ") + " "
	has := func(word string) bool { return strings.Contains(words, " "+word+" ") }
	ofServer := label == "LOG" || label == "FATAL" || label == "PANIC"
	return slices.ContainsFunc(operation, has) || ofServer && slices.ContainsFunc(administration, has)
}

func (f *format) masked() string { return strings.Join(f.literals, secret.Mask) }

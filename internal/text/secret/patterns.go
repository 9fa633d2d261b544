package secret

import (
	"slices"
	"strings"
	"unicode/utf8"
)

var (
	// plainWords mean a secret wherever they stand. Pacemaker's digests count, since they let a password be guessed.
	plainWords = []string{"password", "passwd", "passphrase", "secret", "digest"}

	// nameWords and nameEnds mean one in the name of a value. Corosync's token is none.
	nameWords = []string{"token", "community", "credential", "ldapurl", "conninfo"}
	nameEnds  = []string{"key", "pass", "pwd", "pw", "auth", "_kg", "_command"}

	// harmlessEnds are those of places where a secret is kept, of rules for passwords, and of Pacemaker's actions.
	harmlessEnds = []string{
		"file", "path", "dir", "encryption", "check", "transition-key", "transition_key", "operation_key", "op_key",
	}
)

// Named reports whether a setting, parameter, option or variable of that name may hold a secret.
func Named(name string) bool {
	name = strings.ToLower(name)
	return (has(strings.Contains, name, plainWords...) || has(strings.Contains, name, nameWords...) ||
		has(strings.HasSuffix, name, nameEnds...)) && !has(strings.HasSuffix, name, harmlessEnds...)
}

func has(test func(text, part string) bool, text string, parts ...string) bool {
	return slices.ContainsFunc(parts, func(part string) bool { return test(text, part) })
}

// introductions are followed by what may be a secret. Each is a list of phrases, in their order.
var introductions = [][]string{
	// SQL, even if mistyped. "user" includes user mappings.
	{"create role "}, {"alter role "}, {"create user "}, {"alter user "}, {"create subscription "},
	{"alter subscription "}, {"identified by "}, {"scram-sha-256$"},
	// PostgreSQL's messages
	{"command was: "}, {` command "`}, {"connection matched ", `: "`}, {"at or near "}, {"connection string"},
	{"parameters: $"}, {"copy ", " program '"}, {`program "`}, {"sshpass "},
	// Pacemaker's. It logs a changed value without its name.
	{"/primitive[", "/instance_attributes[", "@value="}, {"<recipient ", "value="}, {"/recipient[", "@value="},
	{`name="settings"`}, {`name="start_opts"`}, {" settings="}, {" start_opts="}, {"hash was "},
}

// secretFrom returns the index from which a message may hold a secret, or its length.
func secretFrom(text string) int {
	ascii := []byte(text) // strings.ToLower would move the indexes
	for n, c := range ascii {
		if 'A' <= c && c <= 'Z' {
			ascii[n] += 'a' - 'A'
		}
	}
	text = string(ascii)
	from := len(text)
	for _, phrases := range introductions {
		from = min(from, after(text, phrases...))
	}
	if at := after(text, "<nvpair ", "value="); strings.Contains(text[at:], " name=") {
		from = min(from, at)
	}
	for end := 0; end < from; end++ {
		begin := end
		for end < len(text) && isOfName(text[end]) {
			end++
		}
		if word := text[begin:end]; isMD5Verifier(word) {
			return begin
		} else if word != "" && Named(word) && !isActionKey(word, text[:begin]) {
			from = min(from, len(text)-len(valueAfter(word, text[end:], strings.HasSuffix(text[:begin], "/"))))
		} else if strings.Contains(word, ".") {
			from = min(from, len(text)-len(extensionValue(text[:begin], text[end:])))
		}
	}
	return from
}

// extensionValue returns the text from the value on, if a name with a dot between before and rest is an extension's
// setting. Anything may be in one.
func extensionValue(before, rest string) string {
	before, rest = strings.TrimRight(before, blanks+quotes+"(«»"), strings.TrimLeft(rest, blanks+quotes+"«»")
	switch {
	case strings.HasSuffix(before, "parameter"):
		if at := strings.IndexAny(rest, `"«»`); at >= 0 {
			return rest[at:]
		}
	case has(strings.HasSuffix, before, "set", "set local", "set session", "set_config") &&
		has(strings.HasPrefix, rest, "=", "to ", ","):
		return rest
	}
	return ""
}

func isOfName(c byte) bool {
	return 'a' <= c && c <= 'z' || '0' <= c && c <= '9' || c == '_' || c == '-' || c == '.'
}

// isActionKey reports whether a word is the one in Pacemaker's "call=18 key=pgsqld_start_0 rc=0".
func isActionKey(word, before string) bool {
	return word == "key" && strings.HasSuffix(strings.TrimRight(before, "0123456789- "), " call=")
}

func isMD5Verifier(word string) bool {
	digits, found := strings.CutPrefix(strings.TrimRight(word, "."), "md5")
	return found && len(digits) == 32 && strings.Trim(digits, "0123456789abcdef") == ""
}

// after returns the index behind the last of the phrases, or the text's length if it lacks one.
func after(text string, phrases ...string) int {
	rest := text
	for _, phrase := range phrases {
		_, rest, _ = strings.Cut(rest, phrase)
	}
	return len(text) - len(rest)
}

// valueAfter returns what follows the name of a secret, from where its value may begin. It returns "" if the name is
// only a word of a sentence, or a part of a path.
func valueAfter(name, rest string, inPath bool) string {
	closed := strings.TrimLeft(rest, quotes+"«»”") // translated messages have other quotation marks
	next := trimBlanks(closed)
	plain := has(strings.Contains, name, plainWords...)
	switch {
	case strings.HasPrefix(next, "="):
		return next[1:]
	case inPath:
		return ""
	case plain && strings.HasPrefix(next, ":"):
		return next[1:]
	case strings.HasPrefix(closed, " ") && strings.HasPrefix(name, "--"),
		has(strings.HasPrefix, next, "'", `"`, `\`, "$", "e'", "u&'", "to ", "/*", "--"),
		plain && strings.Contains(closed[:len(closed)-len(next)], "\n"):
		return next
	case closed != rest: // a quoted name, or the beginning of a quoted value
		_, width := utf8.DecodeRuneInString(rest)
		return rest[width:]
	}
	return ""
}

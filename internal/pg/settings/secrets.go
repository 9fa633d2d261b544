package settings

import (
	"path"
	"slices"
	"strconv"
	"strings"

	"pgsqlms/internal/text/secret"
)

// secretWords mark a secret in a command, or in an extension's setting.
var secretWords = []string{"password", "passwd", "passphrase", "secret", "token", "sshpass", "key=", "pass="}

// placeWords end the name of a setting, an option or a variable that says where a secret is kept.
var placeWords = []string{"file", "path", "dir", "directory"}

// loginWords end the name of something that may be a secret, and is taken for one if its value has one of secretWords.
var loginWords = []string{"pw", "pwd", "auth", "credential", "credentials"}

// holdsSecret guesses whether a setting's value has a secret in it. Of PostgreSQL's own settings, only a command or a
// connection string can use one. The others hold names, paths and numbers.
func holdsSecret(name, value string) bool {
	_, own, ofExtension := strings.Cut(name, ".")
	switch {
	case secret.In(value), name == "ssl_passphrase_command" && value != "":
		return true
	case value == "", endsWithAny(name, placeWords):
		return false
	case ofExtension:
		return mentionsSecret(withoutName(own + "=" + strings.ReplaceAll(value, ", ", ",")))
	}
	words := strings.Fields(value)
	for n := range words {
		words[n] = withoutName(words[n])
	}
	return strings.HasSuffix(name, "_command") && mentionsSecret(strings.Join(words, " "))
}

// withoutName replaces the value of an assignment such as --stanza=tokens. If a value is only a name or a list of
// names, the left side tells whether it is a secret.
func withoutName(assignment string) string {
	left, value, _ := strings.Cut(strings.ToLower(strings.TrimSuffix(assignment, ";")), "=")
	if last := len(value) - 1; last > 0 && value[0] == value[last] && strings.ContainsAny(value[:1], `'"`) {
		value = value[1:last]
	}
	if !hasSecretWord(value) || endsWithAny(left, loginWords) ||
		strings.Trim(left+value, "abcdefghijklmnopqrstuvwxyz0123456789_-.,") != "" {
		return assignment
	}
	return left + "=name"
}

// mentionsSecret reports whether a text has one of secretWords in a place that is not known to be harmless.
func mentionsSecret(text string) bool {
	words := strings.FieldsFunc(strings.NewReplacer("=", "= ", "<(", " /dev/fd/ ").Replace(strings.ToLower(text)),
		func(r rune) bool {
			return strings.ContainsRune(" \t'\"`;|&?,()<>", r)
		})
	for n, next := range append(words, "")[1:] {
		if hasSecretWord(words[n]) && (!isHarmless(words[n], next) || readsPipe(words[n], words[n+1:])) {
			return true
		}
	}
	return false
}

// readsPipe reports whether an option, with the words after it, takes its secret from a file descriptor. The command
// itself may write it there.
func readsPipe(option string, after []string) bool {
	name, source := strings.TrimSuffix(option, "="), strings.Join(after, " ")+" "
	if path.Base(name) == "sshpass" {
		source = strings.TrimLeft(strings.TrimPrefix(source, "-f"), " ")
	} else if isPath(name) {
		return false
	}
	return strings.HasSuffix(name, "fd") ||
		beginsWithAny(source, []string{"- ", "/dev/stdin", "/dev/fd/", "/proc/self/fd/"})
}

// isHarmless reports whether a word that mentions a secret neither is one nor precedes one. The word keeps its equals
// sign.
func isHarmless(word, next string) bool {
	name, assigns := strings.CutSuffix(word, "=")
	switch {
	case path.Base(word) == "sshpass": // -f names a file, and -e the environment
		return strings.HasPrefix(next, "-f") || next == "-e"
	case endsWithAny(name, placeWords), strings.HasPrefix(name, "--no-"), !assigns && isPath(word):
		return true
	case strings.HasSuffix(word, "key="): // a key in Base64 may begin with a slash, but has no dot
		return isPath(next) && strings.Contains(next, ".")
	case !assigns, endsWithAny(name, secretWords), endsWithAny(word, secretWords):
		return false
	}
	// A rule about secrets, as in min_password_length=12 and PasswordAuthentication=no.
	_, err := strconv.ParseInt(next, 10, 16)
	return err == nil || slices.Contains([]string{"on", "off"}, plainBool(next))
}

// isPath reports whether a word is a path, here or on a host or in a bucket. A web address may have a token in its
// path.
func isPath(word string) bool {
	first, _, found := strings.Cut(word, "/")
	host, _, _ := strings.Cut(first, ":")
	return found && host != "http" && host != "https" && !hasSecretWord(host)
}

func hasSecretWord(text string) bool {
	return slices.ContainsFunc(secretWords, func(word string) bool { return strings.Contains(text, word) })
}

func endsWithAny(text string, suffixes []string) bool {
	return slices.ContainsFunc(suffixes, func(suffix string) bool { return strings.HasSuffix(text, suffix) })
}

// mayHoldSecret reports whether a value that was found on a node must not be shown. A command can hold a secret in any
// form.
func mayHoldSecret(name, value string) bool {
	return value != "" && value != ArchivingOff &&
		(strings.HasSuffix(name, "_command") || strings.HasSuffix(name, "conninfo") || holdsSecret(name, value))
}

// ArchivingOff is what PostgreSQL shows for archive_command while archive_mode is off (show_archive_command in xlog.c).
const ArchivingOff = "(disabled)"

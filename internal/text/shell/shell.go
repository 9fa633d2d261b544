// Package shell quotes the words of a command for a POSIX shell. The commands that pgsqlms prints are copied into one,
// often as root.
package shell

import (
	"fmt"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"pgsqlms/internal/text/secret"
)

// plain are the characters that have no special meaning to a shell, anywhere in an argument.
const plain = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_-+=.,:/@%"

// Exact quotes words for a program that splits them as a shell does, and joins them. It is not for printing; see Word.
func Exact(words ...string) string {
	return join(words, func(text string) string {
		if text != "" && strings.Trim(text, plain) == "" {
			return text
		}
		return "'" + strings.ReplaceAll(text, "'", `'\''`) + "'"
	})
}

// Word quotes text as one argument of a printed command. Most paths and names need no quotes, and get none.
//
// All output has its unprintable characters replaced and its passwords hidden. That would change the argument, or take
// away one of its quotes. So Word hides the passwords itself, and writes what else would be touched as an octal escape
// in $'...'.
func Word(text string) string {
	if survivesPrinting(text) {
		return Exact(text)
	}
	text = secret.Hide(text)
	separators := secret.Separators(text)
	var b strings.Builder
	for at := 0; at < len(text); {
		r, width := utf8.DecodeRuneInString(text[at:])
		for _, c := range []byte(text[at : at+width]) {
			if isUnprintable(r) || c == '\'' || c == '\\' || slices.Contains(separators, at) {
				fmt.Fprintf(&b, `\%03o`, c)
			} else {
				b.WriteByte(c)
			}
		}
		at += width
	}
	return "$'" + b.String() + "'"
}

func survivesPrinting(text string) bool {
	return !strings.ContainsFunc(text, isUnprintable) && len(secret.Separators(text)) == 0
}

func isUnprintable(r rune) bool { return r == utf8.RuneError || !unicode.IsPrint(r) }

// Double is Word with double quotes. That keeps SQL and XPath readable, which are full of single quotes.
func Double(text string) string {
	if !survivesPrinting(text) {
		return Word(text)
	}
	return `"` + inDouble.Replace(text) + `"`
}

// inDouble escapes text for double quotes. In an interactive shell only single quotes protect an exclamation mark.
var inDouble = strings.NewReplacer(`\`, `\\`, `"`, `\"`, "$", `\$`, "`", "\\`", "!", `"'!'"`)

// Line quotes a printed command and its arguments, and joins them.
func Line(words ...string) string { return join(words, Word) }

// As is Line for a command that root runs with the rights of a user. A command that changes a path of that user needs
// it: the user can put a link there that leads anywhere.
func As(user string, words ...string) string {
	return Line(append([]string{"runuser", "-u", user, "--"}, words...)...)
}

func join(words []string, quote func(string) string) string {
	quoted := make([]string, len(words))
	for i, word := range words {
		quoted[i] = quote(word)
	}
	return strings.Join(quoted, " ")
}

// Input returns the here-document that gives a command text as its standard input.
func Input(text string) string {
	text, end := strings.TrimSuffix(text, "\n"), "END"
	// printing drops a carriage return
	lines := strings.FieldsFunc(text, func(r rune) bool { return r == '\n' || r == '\r' })
	for slices.Contains(lines, end) {
		end += "_"
	}
	return "<<'" + end + "'\n" + text + "\n" + end
}

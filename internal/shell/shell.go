// Package shell quotes the words of a command for a POSIX shell. The commands that pgsqlms prints are copied into one, often as root.
package shell

import "strings"

// plain are the characters that have no special meaning to a shell, anywhere in an argument.
const plain = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_-+=.,:/@%"

// Word quotes text as one argument. Most paths and names need no quotes, and get none.
func Word(text string) string {
	if text != "" && strings.Trim(text, plain) == "" {
		return text
	}
	return "'" + strings.ReplaceAll(text, "'", `'\''`) + "'"
}

// Double quotes text as one argument in double quotes. That keeps SQL and XPath readable, which are full of single quotes.
func Double(text string) string { return `"` + inDouble.Replace(text) + `"` }

// inDouble escapes text for double quotes. In an interactive shell only single quotes protect an exclamation mark.
var inDouble = strings.NewReplacer(`\`, `\\`, `"`, `\"`, "$", `\$`, "`", "\\`", "!", `"'!'"`)

// Line quotes a command and its arguments, and joins them.
func Line(words ...string) string {
	quoted := make([]string, len(words))
	for i, word := range words {
		quoted[i] = Word(word)
	}
	return strings.Join(quoted, " ")
}

// Input returns the here-document that gives a command text as its standard input.
func Input(text string) string {
	text, end := strings.TrimSuffix(text, "\n"), "END"
	for strings.Contains("\n"+text+"\n", "\n"+end+"\n") {
		end += "_"
	}
	return "<<'" + end + "'\n" + text + "\n" + end
}

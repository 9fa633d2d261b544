package settings

import (
	"slices"
	"strings"

	"pgsqlms/internal/secret"
)

// secretWords mark a secret in a value, or in the name of an extension's setting.
var secretWords = []string{"password", "passwd", "passphrase", "secret", "token", "sshpass", "key=", "pass="}

// holdsSecret guesses whether a setting's value has a secret in it. The path of a file is none.
func holdsSecret(name, value string) bool {
	if value == "" || strings.HasSuffix(name, "_file") {
		return secret.In(value)
	}
	text := strings.ToLower(value)
	if strings.Contains(name, ".") {
		text = name + "=" + text
	}
	return name == "ssl_passphrase_command" || secret.In(value) ||
		slices.ContainsFunc(secretWords, func(word string) bool { return strings.Contains(text, word) })
}

// mayHoldSecret reports whether a value that was found on a node must not be shown. A command can hold a secret in any form.
func mayHoldSecret(name, value string) bool {
	return value != "" && (strings.HasSuffix(name, "_command") || strings.HasSuffix(name, "conninfo") || holdsSecret(name, value))
}

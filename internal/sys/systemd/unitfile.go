package systemd

import (
	"fmt"
	"path/filepath"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"
)

const mountsSetting = "RequiresMountsFor="

// MountDependency returns the line of a unit's [Unit] section that has it wait for the volume of an absolute path.
// systemd decodes specifiers and quotes there, but no escapes for control characters
// (config_parse_unit_requires_mounts_for in load-fragment.c). So a path with an unprintable character cannot be
// written: the line then names its nearest parent without one, and exact is false.
func MountDependency(path string) (line string, exact bool) {
	written := path
	for strings.ContainsFunc(written, func(r rune) bool { return r == utf8.RuneError || !unicode.IsPrint(r) }) {
		written = filepath.Dir(written)
	}
	word := strings.ReplaceAll(written, "%", "%%")
	if strings.ContainsAny(word, ` "'\`) {
		word = `"` + strings.NewReplacer(`\`, `\\`, `"`, `\"`).Replace(word) + `"`
	}
	return mountsSetting + word, written == path
}

// IsMountDependency reports whether a line is one that MountDependency returns.
func IsMountDependency(line string) bool {
	word := strings.TrimPrefix(line, mountsSetting)
	if unquoted, err := strconv.Unquote(word); err == nil {
		word = unquoted
	}
	again, _ := MountDependency(strings.ReplaceAll(word, "%%", "%"))
	return again == line && filepath.IsAbs(word)
}

// Command returns the value of a setting such as ExecReload=. It refuses a word with a character that might mean
// something to systemd.
func Command(words ...string) (string, error) {
	for _, word := range words {
		if word == "" ||
			strings.Trim(word, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-/") != "" {
			return "",
				fmt.Errorf("found %q for a unit's command, expected letters, digits and the characters ._-/", word)
		}
	}
	return strings.Join(words, " "), nil
}

package local

import (
	"cmp"
	"os"
	"path/filepath"
	"strings"

	"pgsqlms/internal/sys/runner"
)

// SUSE's packages of all versions share postgresql.service. That runs a script, which takes the data directory from
// suseSettings, and the binaries that suit the data.
const (
	susePrograms = "/usr/lib/postgresql" // followed by MAJOR/bin
	suseScript   = "/usr/share/postgresql/postgresql-script"
	suseSettings = "/etc/sysconfig/postgresql"
)

func (m Machine) isSUSE() bool {
	_, err := os.Stat(m.Root + suseScript)
	return err == nil
}

// suseDataDir returns the data directory of SUSE's service.
func (m Machine) suseDataDir(user runner.User) string {
	text, _ := os.ReadFile(m.Root + suseSettings) // the script does without it, too
	dir := ""
	for line := range strings.Lines(string(text)) {
		if value, is := strings.CutPrefix(strings.TrimSpace(line), "POSTGRES_DATADIR="); is {
			value, _, _ = strings.Cut(value, " #")
			dir = strings.Trim(value, `"' `)
		}
	}
	dir = cmp.Or(dir, "~/data")
	if first, rest, _ := strings.Cut(dir, "/"); first == "~" || first == "~"+user.Name {
		return filepath.Join(user.Home, rest)
	}
	return filepath.Clean(dir)
}

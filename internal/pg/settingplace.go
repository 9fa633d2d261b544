package pg

import (
	"strings"

	"pgsqlms/internal/pg/safefile"
)

const autoConf = "postgresql.auto.conf"

// SetBesides says where a setting has its value from, when that is no place where an
// administrator looks first: the path of postgresql.auto.conf, in which ALTER SYSTEM writes and
// pg_basebackup -R, and which a copy brings along; or start_opts. Each goes before
// postgresql.conf. It is empty for any other place. A running server tells it better, see
// Checkup.
func (i *Instance) SetBesides(name string) string {
	options, err := SplitOptions(i.cfg.StartOpts)
	if err == nil && inOptions(options, name) {
		return "start_opts"
	}
	text, err := i.readFile(autoConf, safefile.MaxLarge)
	if err != nil || !inAutoConf(string(text), name) {
		return ""
	}
	return i.path(autoConf)
}

// inOptions knows -c name=value, -cname=value and --name=value, in which a hyphen may stand for
// an underscore (ParseLongOption in guc.c).
func inOptions(options []string, name string) bool {
	for n, option := range options {
		text, long := strings.CutPrefix(option, "--")
		if !long && option == "-c" && n+1 < len(options) {
			text, long = options[n+1], true
		} else if !long {
			text, long = strings.CutPrefix(option, "-c")
		}
		found, _, set := strings.Cut(text, "=")
		if long && set && strings.EqualFold(strings.ReplaceAll(found, "-", "_"), name) {
			return true
		}
	}
	return false
}

// inAutoConf looks for a line "name = 'value'", as PostgreSQL writes them; by hand somebody may
// have left the equals sign out.
func inAutoConf(text, name string) bool {
	for line := range strings.Lines(text) {
		line = strings.TrimSpace(line)
		if end := strings.IndexAny(line, "= \t"); end > 0 && strings.EqualFold(line[:end], name) {
			return true
		}
	}
	return false
}

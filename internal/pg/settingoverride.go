package pg

import (
	"strings"

	"pgsqlms/internal/pg/safefile"
)

const autoConf = "postgresql.auto.conf"

// SettingOverride returns where a setting is overridden in a place that administrators tend to miss: "start_opts", or the path of
// postgresql.auto.conf, which ALTER SYSTEM and pg_basebackup -R write and a copy brings along. Both take precedence over
// postgresql.conf. Otherwise it returns "". A running server knows better; see Checkup.
func (i *Instance) SettingOverride(name string) string {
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

// inOptions reports whether the options set name, as -c name=value, -cname=value or --name=value. A hyphen may stand for an
// underscore (ParseLongOption in guc.c).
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

// inAutoConf reports whether text has a line "name = 'value'". A hand-written line may lack the equals sign.
func inAutoConf(text, name string) bool {
	for line := range strings.Lines(text) {
		line = strings.TrimSpace(line)
		if end := strings.IndexAny(line, "= \t"); end > 0 && strings.EqualFold(line[:end], name) {
			return true
		}
	}
	return false
}

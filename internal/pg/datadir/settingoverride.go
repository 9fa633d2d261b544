package datadir

import (
	"strings"

	"pgsqlms/internal/pg/conftext"
	"pgsqlms/internal/pg/safefile"
)

const autoConf = "postgresql.auto.conf"

// SettingOverride returns where a setting is overridden in a place that administrators tend to miss: "start_opts", or
// the path of postgresql.auto.conf, which ALTER SYSTEM and pg_basebackup -R write and a copy brings along. Both take
// precedence over postgresql.conf. Otherwise it returns "". A running server knows better; see Checkup.
func (d *Dir) SettingOverride(name string) string {
	options, err := SplitOptions(d.cfg.StartOpts)
	if _, set := SettingsInOptions(options)[strings.ToLower(name)]; err == nil && set {
		return "start_opts"
	}
	text, err := d.ReadFile(autoConf, safefile.MaxLarge)
	if err != nil || !conftext.Sets(string(text), name) {
		return ""
	}
	return d.Path(autoConf)
}

// SettingsInOptions returns what a server's options set as -c name=value, -cname=value or --name=value, by lower-case
// name. A hyphen may stand for an underscore (ParseLongOption in guc.c).
func SettingsInOptions(options []string) map[string]string {
	all := map[string]string{}
	for n, option := range options {
		text, long := strings.CutPrefix(option, "--")
		if !long && option == "-c" && n+1 < len(options) {
			text, long = options[n+1], true
		} else if !long {
			text, long = strings.CutPrefix(option, "-c")
		}
		if name, value, set := strings.Cut(text, "="); long && set {
			all[strings.ToLower(strings.ReplaceAll(name, "-", "_"))] = value
		}
	}
	return all
}

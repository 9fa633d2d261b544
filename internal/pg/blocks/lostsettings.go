package blocks

import (
	"cmp"
	"errors"
	"maps"
	"slices"
	"strings"

	"pgsqlms/internal/pg/conftext"
	"pgsqlms/internal/pg/libpq"
	"pgsqlms/internal/pg/remote"
	"pgsqlms/internal/pg/settings"
)

const (
	conninfoSetting = "primary_conninfo"
	listenSetting   = "listen_addresses"
)

// config is what postgresql.conf says, with the files that it includes.
type config struct {
	block        settings.List // the values of its lines
	lines        []string      // of the block
	all, outside map[string]conftext.Assignment
}

func readConfig(files conftext.Files, roots conftext.Roots) (config, error) {
	text, err := files.Read(roots.Config)
	found, _ := conftext.Cluster.Find(text) // with broken marks, all lines are the administrator's
	all, allErr := conftext.Load(files, conftext.Roots{Config: roots.Config})
	outside, outsideErr := conftext.Load(withoutBlocks{files, roots.Config}, conftext.Roots{Config: roots.Config})
	return config{block: valuesOf(found.Lines), lines: found.Lines, all: all.Settings, outside: outside.Settings},
		errors.Join(err, allErr, outsideErr)
}

func valuesOf(lines []string) settings.List {
	values := settings.List{}
	for _, line := range lines {
		if name, value := conftext.Split(line); name != "" && !conftext.IsDirective(name) {
			values[name] = value
		}
	}
	return values
}

// isFor reports whether a primary_conninfo is meant for a node.
func isFor(node, conninfo string) bool {
	values, err := libpq.Parse(conninfo)
	return err == nil && (values["service"] != "" || values["application_name"] == node)
}

// hasLost reports whether the file lacks the block that the copy has. A template may also have another node's block,
// or leave out the line that differs between the nodes.
func (c Copy) hasLost(f config, node string) bool {
	own, inBlock := f.block[conninfoSetting]
	switch {
	case len(c.Settings) == 0:
		return false
	case len(f.lines) == 0:
		return true
	case !isFor(node, c.ValueOf(conninfoSetting)):
		return false
	case inBlock:
		return !isFor(node, own)
	}
	return !isFor(node, f.outside[conninfoSetting].Value)
}

// withSettingsOf is Renewed for postgresql.conf.
func (c Copy) withSettingsOf(f config, node string) Copy {
	if c.hasLost(f, node) {
		return c
	}
	c.Settings, c.Overridden, c.Listened = f.lines, map[string]string{}, cmp.Or(f.ownListened(), c.Listened)
	for name, value := range f.block {
		if theirs, set := f.outside[name]; set && theirs.Value != value && f.all[name].Value == value {
			c.Overridden[name] = theirs.Value
		}
	}
	return c
}

// ownListened returns the administrator's listen_addresses, if the cluster runs by that.
func (f config) ownListened() string {
	if value := f.all[listenSetting].Value; len(f.lines) > 0 && f.block[listenSetting] == "" && !isOnlyLoopback(value) {
		return value
	}
	return ""
}

// requirement is a setting that has values with which no cluster works.
type requirement struct {
	unset   string // PostgreSQL's default
	usual   string // for a block without that setting
	isUnfit func(value string) bool
}

var requirements = map[string]requirement{
	listenSetting:              {"localhost", "", isOnlyLoopback},
	"hot_standby":              {"on", "on", isOff},
	"wal_level":                {"replica", "replica", func(v string) bool { return strings.EqualFold(v, "minimal") }},
	"max_wal_senders":          {"10", "10", isOff},
	"max_replication_slots":    {"10", "10", isOff},
	"recovery_target_timeline": {"latest", "latest", func(v string) bool { return v != "latest" }},
}

// isOff knows the spellings of parse_bool in bool.c.
func isOff(value string) bool {
	value = strings.ToLower(value)
	return value != "" && value != "o" && slices.ContainsFunc([]string{"off", "false", "no", "0"},
		func(word string) bool { return strings.HasPrefix(word, value) })
}

func isOnlyLoopback(addresses string) bool { return remote.ParseListened(addresses).IsOnlyLoopback() }

// isUnfit reports whether the cluster cannot work with what the files say of a setting.
func (f config) isUnfit(name, node string) bool {
	theirs, set := f.all[name]
	r, required := requirements[name]
	switch {
	case name == conninfoSetting:
		return !isFor(node, theirs.Value)
	case name == listenSetting && f.block[name] != "" && !strings.Contains(theirs.Value, "*") &&
		f.isUnfit(conninfoSetting, node): // the block has another node's addresses
		return true
	case !required:
		return false
	case !set:
		return r.isUnfit(r.unset)
	}
	return r.isUnfit(theirs.Value)
}

// standIns returns the stand-ins that a node needs, given those that it has.
//
// A stand-in goes as soon as the files have a value of the administrator's, or the block again. It stays against a
// value that is unfit, and against one that the block has overridden too. But an administrator who has replaced
// primary_conninfo knows of the cluster, and means all values.
func (c Copy) standIns(f config, present settings.List, node string) settings.List {
	wanted := present.With(nil)
	if !isFor(node, wanted[conninfoSetting]) { // a backup brings that of another node
		delete(wanted, conninfoSetting)
	}
	if c.hasLost(f, node) {
		wanted = c.lostValues(f, node).With(wanted)
	}
	wasOverridden := func(name string) bool {
		before, known := c.Overridden[name]
		return known && before == f.all[name].Value
	}
	isReplaced := !f.isUnfit(conninfoSetting, node) && !wasOverridden(conninfoSetting)
	maps.DeleteFunc(wanted, func(name, _ string) bool {
		_, set := f.all[name]
		return set && !f.isUnfit(name, node) && (isReplaced || !wasOverridden(name))
	})
	return wanted
}

// lostValues returns the values of the lost block, and of the requirements that the files do not meet.
func (c Copy) lostValues(f config, node string) settings.List {
	values := settings.List{}
	for name, r := range requirements {
		if f.isUnfit(name, node) {
			values[name] = r.usual
		}
	}
	if _, unfit := values[listenSetting]; unfit { // '*' could open another network
		values[listenSetting] = cmp.Or(c.Listened, "localhost,"+node)
	}
	values = values.With(valuesOf(c.Settings))
	if !isFor(node, values[conninfoSetting]) {
		return values.With(nil, conninfoSetting)
	}
	return values.With(settings.List{conninfoSetting: withoutSecrets(values[conninfoSetting])})
}

// withoutSecrets returns a primary_conninfo that relies on the password file. PostgreSQL logs each value that a reload
// changes.
func withoutSecrets(conninfo string) string {
	values, _ := libpq.Parse(conninfo) // isFor has parsed it
	count := len(values)
	maps.DeleteFunc(values, func(keyword, value string) bool {
		one := libpq.Values{keyword: value}
		return one.Secret() != "" || one.Misplaced() != ""
	})
	if len(values) == count {
		return conninfo
	}
	return libpq.Format(values)
}

// Package hostlist reads and changes the hosts of the primary_conninfo that init and join have written to their block
// in postgresql.conf, or of its stand-in; see package blocks. Any other line is the administrator's, and is never
// changed.
package hostlist

import (
	"context"
	"errors"
	"maps"
	"slices"
	"strings"

	"pgsqlms/internal/pg"
	"pgsqlms/internal/pg/conftext"
	"pgsqlms/internal/pg/libpq"
	"pgsqlms/internal/pg/route"
	"pgsqlms/internal/pg/safefile"
	"pgsqlms/internal/pg/settings"
	"pgsqlms/internal/sys/runner"
	"pgsqlms/internal/text/secret"
)

const setting = "primary_conninfo"

// List is what the block says.
type List struct {
	// Hosts is empty if the block has no such line, or one whose hosts cannot be changed alone.
	Hosts []string

	// NeedsRestart means that a running server does not take a change.
	NeedsRestart bool
}

// Has reports whether the list has these hosts and no others, in any order.
func (l List) Has(hosts []string) bool {
	return slices.Equal(slices.Sorted(slices.Values(l.Hosts)), slices.Sorted(slices.Values(hosts)))
}

// OfNodes returns the hosts for a node: the others, or itself if there are none.
func OfNodes(nodes []string, self string) []string {
	if others := slices.DeleteFunc(slices.Clone(nodes), func(node string) bool { return node == self }); len(
		others) > 0 {
		return others
	}
	return []string{self}
}

// primaryAttrsMajor is the first version whose libpq knows target_session_attrs=primary. With read-write, a standby
// finds no primary while default_transaction_read_only is on.
const primaryAttrsMajor = 14

// With returns the values with which a WAL receiver of that major version finds the primary among these hosts.
func With(values libpq.Values, hosts []string, major int) libpq.Values {
	// a WAL receiver does not heed connect_timeout
	all := libpq.Values{"target_session_attrs": "primary", "tcp_user_timeout": "3000"}
	if major < primaryAttrsMajor {
		all["target_session_attrs"] = "read-write"
	}
	maps.Copy(all, values)
	all["host"] = strings.Join(hosts, ",")
	return all
}

// Setting returns the block's line with these values.
func Setting(values libpq.Values) conftext.Setting {
	var words []string
	left := maps.Clone(values)
	first := []string{
		"host", "port", "user", "application_name", "keepalives_idle", "target_session_attrs", "tcp_user_timeout",
	}
	for _, keyword := range append(first, slices.Sorted(maps.Keys(values))...) {
		if value, set := left[keyword]; set {
			words = append(words, libpq.Pair(keyword, value))
			delete(left, keyword)
		}
	}
	return conftext.Setting{Name: setting, Value: strings.Join(words, " ")}
}

// In returns the hosts in a value of the block's line. It returns none if an address or a port belongs to each, and
// none beside a password, because PostgreSQL logs the value that a reload changes.
func In(value string) []string {
	v, err := libpq.Parse(value)
	if err != nil || v["host"] == "" || v["hostaddr"] != "" || strings.Contains(v["port"], ",") || v.Secret() != "" ||
		secret.In(value) {
		return nil
	}
	return strings.Split(v["host"], ",")
}

// file is postgresql.conf.
type file struct {
	path     string
	block    conftext.Found
	standIns settings.StandIns
	value    string // of the block's line, or of its stand-in
}

// read finds the file as the postmaster does, without starting a program.
func read(c pg.Config) (f file, err error) {
	f.path = c.ConfigPath()
	if f.standIns, err = settings.ReadStandIns(c); err != nil || f.hasStandIn() {
		f.value = f.standIns.Values[setting]
		return f, err
	}
	text, err := safefile.Disk{User: c.User}.Read(f.path)
	if err != nil {
		return f, err
	}
	f.block, err = conftext.Cluster.Find(text)
	f.value = conftext.ValueIn(f.block.Lines, setting)
	return f, err
}

func (f file) hasStandIn() bool { return f.standIns.Values[setting] != "" }

func (f file) write(ctx context.Context, c pg.Config, line conftext.Setting) error {
	if f.hasStandIn() {
		return f.standIns.Replace(ctx, c, f.standIns.Values.With(settings.List{setting: line.Value}))
	}
	text := f.block.Replace(conftext.Merge(f.block.Lines, []conftext.Setting{line}), conftext.Bottom)
	return runner.AsUser(c.User, func() error { return safefile.Replace(safefile.Resolve(f.path), text, 0o600) })
}

// Read returns the list. It reads two files, and PG_VERSION if there is a list.
func Read(i *pg.Instance) (List, error) {
	f, err := read(i.Config())
	hosts := In(f.value)
	if err != nil || len(hosts) == 0 {
		return List{}, err
	}
	major, err := i.Version()
	return List{Hosts: hosts, NeedsRestart: major < pg.ReloadsConninfoMajor}, err
}

// with returns the block's line with other hosts.
func (f file) with(hosts []string, major int) (conftext.Setting, error) {
	if len(In(f.value)) == 0 {
		return conftext.Setting{}, errors.New(f.path + " was changed meanwhile")
	}
	values, err := libpq.Parse(f.value)
	return Setting(With(values, hosts, major)), err
}

// Set writes the hosts. A running server has been told to reload when it returns, which restarts the WAL receiver.
func Set(ctx context.Context, i *pg.Instance, hosts []string) error {
	f, err := read(i.Config())
	if err != nil {
		return err
	}
	major, err := i.Version()
	if err != nil {
		return err
	}
	line, err := f.with(hosts, major)
	if err != nil {
		return err
	}
	if err := f.write(ctx, i.Config(), line); err != nil {
		return err
	}
	return route.Renew(ctx, i)
}

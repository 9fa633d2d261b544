package setup

import (
	"cmp"
	"context"
	"maps"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"pgsqlms/internal/commands/setup/hba"
	"pgsqlms/internal/commands/setup/plan"
	"pgsqlms/internal/pg"
	"pgsqlms/internal/pg/blocks"
	"pgsqlms/internal/pg/conftext"
	"pgsqlms/internal/pg/conninfo"
	"pgsqlms/internal/pg/hostlist"
	"pgsqlms/internal/pg/libpq"
	"pgsqlms/internal/pg/query"
	"pgsqlms/internal/pg/remote"
	"pgsqlms/internal/pg/required"
	"pgsqlms/internal/text/shell"
)

const (
	ConninfoSetting   = "primary_conninfo"
	encryptionSetting = "password_encryption"
	hintsSetting      = "wal_log_hints"
	AutoConfigName    = "postgresql.auto.conf"

	// keepSizeMajor is the first version with wal_keep_size.
	keepSizeMajor = 13
)

// Values are settings by name, as `postgres -C` prints them.
type Values map[string]string

func (v Values) Number(name string) int {
	n, _ := strconv.Atoi(v[name])
	return n
}

// defaultValues returns the settings that init looks at, with PostgreSQL's defaults.
func defaultValues(major int) Values {
	v := Values{
		listenSetting: "localhost", "max_wal_senders": "10",
		"max_replication_slots": "10", "wal_log_hints": "off", "wal_retrieve_retry_interval": "5000",
		"logging_collector": "off", "log_destination": "stderr",
		query.CommitSetting: "on",
		// before PostgreSQL 14, by the --auth-host that init gives to initdb
		"synchronous_standby_names": "", encryptionSetting: hba.SCRAM,
	}
	for _, s := range required.For(required.ForReplication) {
		v[s.Name] = s.Good[0]
	}
	if major < keepSizeMajor {
		v["wal_keep_segments"] = "0"
	} else {
		v["wal_keep_size"] = "0"
	}
	if major >= query.SlotSyncMajor {
		v["sync_replication_slots"], v["hot_standby_feedback"] = "off", "off"
	}
	return v
}

// currentValues returns those settings as a start of the instance would have them.
func (p *Planner) currentValues(ctx context.Context) (Values, error) {
	return p.DB.Settings(ctx, slices.Collect(maps.Keys(defaultValues(p.Layout.Major)))...)
}

// needs is what decides the settings, besides their current values.
type needs struct {
	nodes     int
	receivers int    // the slots, and the WAL senders without one, that the instance has besides those of the nodes
	checksums bool   // data checksums are or will be on
	logical   bool   // the standbys are to copy logical slots
	logFile   string // where the distribution's service has the server's output written; empty if nowhere
	scram     bool   // clients get rules with that method
}

// needs returns the needs of this node's instance under a resource with these parameters.
func (p *Planner) needs(params map[string]string, checksums bool) needs {
	n := needs{nodes: len(p.CIB.NodeNames), checksums: checksums}
	if major, name := p.DebianName(p.Layout); major != "" {
		n.logFile = "/var/log/postgresql/" + DebianLogName(major, name)
	}
	n.logical = ParametersOf(params).Slots && ParametersOf(params).LogicalFailover
	return n
}

func DebianLogName(major, name string) string { return "postgresql-" + major + "-" + name + ".log" }

// collector returns a function that appends a setting to missing, if the instance knows and lacks it.
func (v Values) collector(missing *[]conftext.Setting) func(lacking bool, name, value, why string) {
	return func(lacking bool, name, value, why string) {
		if _, known := v[name]; known && lacking {
			*missing = append(*missing, conftext.Setting{Name: name, Value: value, Why: why})
		}
	}
}

// requiredSettings returns the settings that replication requires and an instance lacks. A value that is good enough
// stays.
func requiredSettings(have Values, n needs) (missing []conftext.Setting) {
	set := have.collector(&missing)
	for _, s := range required.For(required.ForReplication) {
		set(!s.Accepts(have[s.Name]), s.Name, s.Good[0], "")
	}
	const spare = 3 // two for pg_basebackup, and one for the commands
	for _, name := range []string{"max_wal_senders", "max_replication_slots"} {
		set(have.Number(name) < n.receivers+n.nodes+spare, name,
			strconv.Itoa(max(10, max(have.Number(name), n.receivers)+n.nodes+spare)), "")
	}
	return missing
}

// missingSettings returns the required and the recommended settings that an instance lacks.
func missingSettings(have Values, n needs) []conftext.Setting {
	return append(requiredSettings(have, n), recommendedSettings(have, n)...)
}

func recommendedSettings(have Values, n needs) (missing []conftext.Setting) {
	set := have.collector(&missing)
	set(!n.checksums && have[hintsSetting] != "on", hintsSetting, "on", "for pg_rewind")
	set(have["wal_retrieve_retry_interval"] == "5000", "wal_retrieve_retry_interval", "200ms",
		"after a failover, commits wait for a standby to connect")
	set(n.scram && have[encryptionSetting] != hba.SCRAM, encryptionSetting, hba.SCRAM,
		"the rules for the clients demand it")
	const keep = "for a standby that has no slot yet"
	set(have["wal_keep_size"] == "0", "wal_keep_size", blocks.KeepSize, keep)
	set(have["wal_keep_segments"] == "0", "wal_keep_segments", "64", keep)
	for _, name := range []string{"sync_replication_slots", "hot_standby_feedback"} {
		set(n.logical && have["wal_level"] == "logical" && have[name] != "on", name, "on",
			"the standbys copy logical slots with failover=true")
	}
	if n.logFile != "" && have["logging_collector"] == "off" && have["log_destination"] == "stderr" {
		missing = append(missing, logSettings(n.logFile)...)
	}
	return missing
}

// logSettings returns the settings with which the server writes to the same file as under Debian's service.
func logSettings(file string) []conftext.Setting {
	return []conftext.Setting{
		{Name: "logging_collector", Value: "on", Why: "the log stays where it was"},
		{Name: "log_directory", Value: filepath.Dir(file)},
		{Name: "log_filename", Value: filepath.Base(file)},
		{Name: "log_file_mode", Value: "0640"},
		{Name: "log_rotation_age", Value: "0", Why: "logrotate does it"},
		{Name: "log_rotation_size", Value: "0"},
	}
}

// conninfo returns this node's primary_conninfo. address is the one by which the other nodes reach the primary; without
// one, the standby tries the other nodes. All else that an earlier one demands of a connection is kept.
func (p *Planner) conninfo(address string, earlier pg.Conninfo) conftext.Setting {
	all := libpq.Values{
		"host": address, "port": p.Layout.PortText(), "user": p.login.user, "application_name": p.Node,
		"keepalives_idle": "10",
	}
	maps.Copy(all, earlier.Shared())
	p.addDatabase(all)
	if p.requireTLS {
		all["sslmode"] = "require"
	}
	if address == "" {
		all = hostlist.With(all, hostlist.OfNodes(p.CIB.NodeNames, p.Node), p.Layout.Major)
	}
	return hostlist.Setting(all)
}

// addDatabase completes a primary_conninfo for the copying of logical slots. The WAL receiver ignores the database.
func (p *Planner) addDatabase(all libpq.Values) {
	if p.Layout.Major >= query.SlotSyncMajor && all["dbname"] == "" && all["service"] == "" {
		all["dbname"] = conninfo.Database
	}
}

// blockConninfo returns the value of primary_conninfo in the block; empty if it has none.
func (p *Planner) blockConninfo() string {
	text, _ := p.Read(plan.Edit{Path: p.Layout.ConfigFile}) // the edit of that file reports these errors
	found, _ := conftext.Cluster.Find(text)
	return conftext.ValueIn(found.Lines, ConninfoSetting)
}

// hostsEdit returns the edit that brings the block's primary_conninfo up to date with the nodes: its list of them, and
// this node's name. The list replaces the virtual IP. It adds a missing database. The other keywords stay, and the
// order that the agent has given the list. So does a line outside the block, which is the administrator's.
//
// restored are the lines of a block that an earlier step restores.
func (p *Planner) hostsEdit(restored ...string) plan.Edit {
	var own libpq.Values
	if value := cmp.Or(conftext.ValueIn(restored, ConninfoSetting), p.blockConninfo()); value != "" {
		own, _ = libpq.Parse(value)
	}
	wanted, nodes := maps.Clone(own), hostlist.OfNodes(p.CIB.NodeNames, p.Node)
	if own != nil {
		wanted["application_name"] = p.Node
		p.addDatabase(wanted)
	}
	list := hostlist.List{Hosts: strings.Split(conninfo.New(own).Host(), ",")}
	ours := append(p.CIB.Addresses(p.CIB.MandatoryFollowers(p.Primitive)), p.CIB.NodeNames...)
	if !list.Has(nodes) &&
		slices.ContainsFunc(list.Hosts, func(host string) bool { return slices.Contains(ours, host) }) {
		wanted = hostlist.With(wanted, nodes, p.Layout.Major)
	}
	settings := []conftext.Setting{hostlist.Setting(wanted)}
	e := p.SettingsEdit(settings)
	e.Change = func(old string) (string, error) {
		found, err := conftext.Cluster.Find(old)
		if maps.Equal(own, wanted) {
			return old, err
		}
		return found.Replace(conftext.Merge(found.Lines, settings), conftext.Bottom), err
	}
	return e
}

// addressIn returns the host in a primary_conninfo if that moves with the primary, and "" if it names nodes, in any
// spelling.
func (p *Planner) addressIn(ctx context.Context, c pg.Conninfo) string {
	host := c.Host()
	if host == "" || strings.Contains(host, ",") || slices.Contains(p.CIB.NodeNames, host) {
		return ""
	}
	ctx, cancel := context.WithTimeout(ctx, connectWait)
	defer cancel()
	addresses, _ := remote.LookupHost(ctx, host) // a name that does not resolve is no node's
	if remote.ShareAddress(addresses, p.network.Nodes()) {
		return ""
	}
	return host
}

// SettingsEdit returns the edit that adds settings to the block in postgresql.conf. The block moves to the end of the
// file, where these settings override all other lines.
func (p *Planner) SettingsEdit(settings []conftext.Setting) plan.Edit {
	var names []string
	for _, s := range settings {
		names = append(names, s.Name)
	}
	path := p.Layout.ConfigFile
	return plan.Edit{
		Text: "set " + strings.Join(names, ", "), Path: path, Mode: 0o600,
		Shown: plan.ShowBlock(path, conftext.Cluster, conftext.Bottom, conftext.Merge(nil, settings)) +
			"# keep the other lines of such a block",
		Change: func(old string) (string, error) {
			found, err := conftext.Cluster.Find(old)
			return found.MoveOnly(settings), err
		},
	}
}

// ResetEdit returns the edit that removes what ALTER SYSTEM has set, since that overrides postgresql.conf.
func (p *Planner) ResetEdit(names ...string) plan.Edit {
	path := filepath.Join(p.Layout.DataDir, AutoConfigName)
	return plan.Edit{
		Text: "remove what ALTER SYSTEM has set for " + strings.Join(names, ", "), Path: path, Mode: 0o600,
		Shown:  "# in " + shell.Word(path) + ", delete any line that sets " + strings.Join(names, " or "),
		Change: func(old string) (string, error) { return conftext.Without(old, names...), nil },
	}
}

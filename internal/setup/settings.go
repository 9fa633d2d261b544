package setup

import (
	"context"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"pgsqlms/internal/pg"
	"pgsqlms/internal/pg/conftext"
)

const (
	conninfoSetting = "primary_conninfo"
	autoConfigName  = "postgresql.auto.conf"

	// slotLimitMajor is the first version with max_slot_wal_keep_size and wal_keep_size.
	slotLimitMajor = 13
)

// values are settings by name, as `postgres -C` prints them.
type values map[string]string

func (v values) number(name string) int {
	n, _ := strconv.Atoi(v[name])
	return n
}

// defaultValues returns the settings that init looks at, with PostgreSQL's defaults.
func defaultValues(major int) values {
	v := values{
		"listen_addresses": "localhost", "wal_level": "replica", "hot_standby": "on", "max_wal_senders": "10", "max_replication_slots": "10",
		"wal_log_hints": "off", "wal_retrieve_retry_interval": "5000", "recovery_target_timeline": "latest",
		"logging_collector": "off", "log_destination": "stderr", "synchronous_standby_names": "",
	}
	if major < slotLimitMajor {
		v["wal_keep_segments"] = "0"
	} else {
		v["wal_keep_size"], v["max_slot_wal_keep_size"] = "0", "-1"
	}
	return v
}

// currentValues returns those settings as a start of the instance would have them.
func (p *planner) currentValues(ctx context.Context) (values, error) {
	return p.db.Settings(ctx, slices.Collect(maps.Keys(defaultValues(p.layout.Major)))...)
}

// needs is what decides the settings, besides their current values.
type needs struct {
	nodes     int
	checksums bool   // data checksums are or will be on
	slotLimit uint64 // in bytes; zero without slots
	logFile   string // where the distribution's service has the server's output written; empty if nowhere
}

// needs returns the needs of this node's instance under a resource with these parameters.
func (p *planner) needs(params map[string]string, checksums bool) (needs, error) {
	n := needs{nodes: len(p.cib.NodeNames), checksums: checksums}
	if major, name := p.debianName(p.layout); major != "" {
		n.logFile = fmt.Sprintf("/var/log/postgresql/postgresql-%s-%s.log", major, name)
	}
	if !parametersOf(params).Slots {
		return n, nil
	}
	free, err := p.freeSpace(filepath.Join(p.layout.DataDir, "pg_wal"))
	n.slotLimit = slotLimit(free)
	return n, err
}

// missingSettings returns the settings that a cluster needs and an instance lacks. A value that is good enough stays.
func missingSettings(have values, n needs) (missing []conftext.Setting) {
	set := func(lacking bool, name, value, why string) {
		if _, known := have[name]; known && lacking {
			missing = append(missing, conftext.Setting{Name: name, Value: value, Why: why})
		}
	}
	listens := strings.Split(strings.ReplaceAll(have["listen_addresses"], " ", ""), ",")
	set(!slices.Contains(listens, "*"), "listen_addresses", "*", "pg_hba.conf decides who may connect")
	set(have["wal_level"] == "minimal", "wal_level", "replica", "")
	set(have["hot_standby"] != "on", "hot_standby", "on", "")
	set(have["recovery_target_timeline"] != "latest", "recovery_target_timeline", "latest", "")
	const spare = 3 // two for pg_basebackup, and one for the commands
	for _, name := range []string{"max_wal_senders", "max_replication_slots"} {
		set(have.number(name) < n.nodes+spare, name, strconv.Itoa(max(10, have.number(name)+n.nodes+spare)), "")
	}
	set(!n.checksums && have["wal_log_hints"] != "on", "wal_log_hints", "on", "for pg_rewind")
	set(have["wal_retrieve_retry_interval"] == "5000", "wal_retrieve_retry_interval", "200ms", "after a failover, commits wait for a standby to connect")
	const keep = "for a standby that has no slot yet"
	set(have["wal_keep_size"] == "0", "wal_keep_size", "1GB", keep)
	set(have["wal_keep_segments"] == "0", "wal_keep_segments", "64", keep)
	set(n.slotLimit > 0 && have["max_slot_wal_keep_size"] == "-1", "max_slot_wal_keep_size", fmt.Sprintf("%dMB", n.slotLimit>>20),
		"the most WAL that is kept for a standby that is away")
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

// slotLimit returns a quarter of the free space, in whole gigabytes and between 1 and 64 of them.
func slotLimit(free uint64) uint64 { return min(max(free/4>>30, 1), 64) << 30 }

// keptKeywords are the keywords of a primary_conninfo that a node takes over from an earlier one.
var keptKeywords = []string{"dbname", "sslmode", "sslrootcert", "sslcert", "sslkey", "sslcrl", "channel_binding"}

// conninfo returns this node's primary_conninfo. address leads to the primary; without one, the standby tries the other nodes.
func (p *planner) conninfo(address string, earlier pg.Conninfo) conftext.Setting {
	var words []string
	add := func(keyword, value string) {
		if strings.ContainsAny(value, " \t'\\") {
			value = "'" + strings.NewReplacer(`\`, `\\`, "'", `\'`).Replace(value) + "'"
		}
		if value != "" {
			words = append(words, keyword+"="+value)
		}
	}
	hosts := p.others()
	if address != "" {
		hosts = []string{address}
	} else if len(hosts) == 0 {
		hosts = []string{p.Node}
	}
	add("host", strings.Join(hosts, ","))
	add("port", p.layout.port())
	add("user", p.login.user)
	add("application_name", p.Node)
	add("keepalives_idle", "10")
	if address == "" { // a WAL receiver does not heed connect_timeout
		add("target_session_attrs", "read-write")
		add("tcp_user_timeout", "3000")
	}
	for _, keyword := range keptKeywords {
		add(keyword, earlier.Value(keyword))
	}
	return conftext.Setting{Name: conninfoSetting, Value: strings.Join(words, " ")}
}

// addressIn returns the host in a primary_conninfo if that moves with the primary, and "" if it names nodes.
func (p *planner) addressIn(c pg.Conninfo) string {
	if strings.Contains(c.Host(), ",") || slices.Contains(p.cib.NodeNames, c.Host()) {
		return ""
	}
	return c.Host()
}

// settingsEdit returns the edit that adds settings to the block in postgresql.conf. With last, the block moves to the end of
// the file, where it overrides all other lines.
func (p *planner) settingsEdit(settings []conftext.Setting, last bool) edit {
	var names []string
	for _, s := range settings {
		names = append(names, s.Name)
	}
	path := p.layout.ConfigFile
	return edit{
		text: "set " + strings.Join(names, ", "), path: path, mode: 0o600,
		shown: showBlock(path+", keeping the other lines of such a block", conftext.Cluster, conftext.Bottom, conftext.Merge(nil, settings)),
		change: func(old string) (string, error) {
			found, err := conftext.Cluster.Find(old)
			lines := conftext.Merge(found.Lines, settings)
			if last {
				return found.Move(lines, conftext.Bottom), err
			}
			return found.Replace(lines, conftext.Bottom), err
		},
	}
}

// resetEdit returns the edit that removes what ALTER SYSTEM has set, since that overrides postgresql.conf.
func (p *planner) resetEdit(names ...string) edit {
	path := filepath.Join(p.layout.DataDir, autoConfigName)
	return edit{
		text: "remove what ALTER SYSTEM has set for " + strings.Join(names, ", "), path: path, mode: 0o600,
		shown:  "# in " + path + ", delete any line that sets " + strings.Join(names, " or "),
		change: func(old string) (string, error) { return conftext.Without(old, names...), nil },
	}
}

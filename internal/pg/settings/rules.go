package settings

import (
	"fmt"
	"slices"
	"strings"

	"pgsqlms/internal/pg/required"
)

// ofAgent are the settings that the agent manages or relies on, each with what to do instead.
var ofAgent = map[string]string{
	"synchronous_standby_names": "the agent manages it by the resource's parameters sync and sync_standbys",
	"primary_slot_name":         "the agent manages it by the resource's parameter slots",
	"hot_standby":               "leave it on",
	"promote_trigger_file":      "promote with pgsqlms switchover",
	"port":                      "change it on each node, together with the resource's parameter pgport",
	"unix_socket_directories":   "change it on each node, together with the resource's parameter pghost",
	"unix_socket_group":         "change it on each node, and see that the agent can still connect",
	"unix_socket_permissions":   "change it on each node, and see that the agent can still connect",
}

// ofNode are the settings that must or may differ between nodes.
var ofNode = []string{
	"primary_conninfo", "listen_addresses", "cluster_name", "recovery_min_apply_delay",
	"data_directory", "config_file", "hba_file", "ident_file", "external_pid_file",
}

// ofEverySession are the settings with which a missing library refuses every connection, the agent's too. A trial start
// opens no session, so it cannot tell.
var ofEverySession = []string{"session_preload_libraries", "local_preload_libraries"}

// lockOut are the settings that refuse or delay every connection, the agent's too.
var lockOut = []string{"db_user_namespace", "pre_auth_delay", "post_auth_delay"}

// directives look like settings in a configuration file, and are none.
var directives = []string{"include", "include_if_exists", "include_dir"}

// WithoutAlterSystem is the result of allow_alter_system=off.
const WithoutAlterSystem = "the agent cannot change synchronous_standby_names or a standby's slot"

// Refusal says why a setting cannot be set for all nodes. It never quotes the value.
type Refusal struct{ Found, Expected, ToDo string }

// Refuse returns why a setting cannot be set for all nodes, or nil if the rules allow it. PostgreSQL may still reject
// it.
func Refuse(name, value string) *Refusal {
	const byHand = "set it in postgresql.conf on each node"
	const other = "a setting that the agent leaves to you"
	switch {
	case ofAgent[name] != "":
		return &Refusal{"the agent manages " + name + ", or relies on it", other, ofAgent[name]}
	case name == Access:
		return &Refusal{name + " holds the rules of pg_hba.conf", "a setting", "pgsqlms config hba add RULE"}
	case strings.HasPrefix(name, "recovery_target"), strings.HasPrefix(name, notePrefix):
		return &Refusal{"the agent manages " + name + ", or relies on it", other, "leave it as it is"}
	case slices.Contains(ofNode, name):
		return &Refusal{name + " belongs to one node", "a setting that is the same on all nodes", byHand}
	case slices.Contains(directives, name):
		return &Refusal{name + " is a directive of the configuration file", "a setting", byHand}
	case slices.Contains(ofEverySession, name):
		return &Refusal{"a missing library in " + name + " would refuse every connection",
			"a setting that can be tried first",
			"use shared_preload_libraries, or ALTER ROLE ... SET"}
	case slices.Contains(lockOut, name):
		return &Refusal{name + " can lock out every connection, the agent's too", other, "leave it as it is"}
	}
	return refuseValue(name, value, byHand)
}

// endangers returns why the cluster cannot work with a value, or nil.
func endangers(name, value string) *Refusal {
	row, isHarmed := required.Harmed(name, plainBool(strings.ToLower(value)))
	switch {
	case isHarmed && row.Need == required.ForReplication:
		return &Refusal{harmOf(row), row.Expected, "set one of these"}
	case name == "max_wal_senders" && !AtLeast(value, 1):
		return &Refusal{
			"max_wal_senders is not a number above 0: " + required.Alone, "at least the number of nodes",
			"set a higher number",
		}
	case name == "allow_alter_system" && plainBool(strings.ToLower(value)) != "on":
		return &Refusal{"without allow_alter_system, " + WithoutAlterSystem, "on", "leave it on"}
	}
	return nil
}

func harmOf(s required.Setting) string { return fmt.Sprintf("with %s=%s, %s", s.Name, s.Bad, s.Harm) }

// refuseValue is Refuse for a setting that may have other values.
func refuseValue(name, value, byHand string) *Refusal {
	switch danger := endangers(name, value); {
	case danger != nil:
		return danger
	case holdsSecret(name, value):
		return &Refusal{name + " seems to hold a secret, which would be in the CIB and in Pacemaker's log",
			"a value without a secret",
			"keep the secret in a file that only PostgreSQL's user can read; or " + byHand}
	case strings.ContainsFunc(value, func(r rune) bool { return r < ' ' || r > '~' }):
		return &Refusal{
			"the value of " + name + " has a character that Pacemaker may not pass on unchanged",
			"printable ASCII", byHand,
		}
	}
	return nil
}

// Caution returns a warning about a value that is allowed and endangers commits; empty for any other.
func Caution(name, value string) string {
	value = plainBool(strings.ToLower(value))
	row, isHarmed := required.Harmed(name, value)
	switch {
	case isHarmed && row.Need != required.ForReplication:
		return harmOf(row)
	case name == "synchronous_commit" && (value == "off" || value == "local"):
		return fmt.Sprintf("with %s=%s, a failover can lose acknowledged commits", name, value)
	case name == "synchronous_commit" && value == "remote_write":
		return "with synchronous_commit=remote_write, a power loss on a standby can lose acknowledged commits"
	}
	return ""
}

// nameLists end the names of the settings in which double quotes enclose an identifier or a file name.
var nameLists = []string{"search_path", "_tablespaces", "_libraries"}

// HasPastedQuotes reports whether a value is one quoted string, as in postgresql.conf or SQL. Its quotes would become
// part of the setting. A command whose first word is quoted is no such string.
func HasPastedQuotes(name, value string) bool {
	value = strings.TrimSpace(value)
	if !strings.HasPrefix(value, "'") && (!strings.HasPrefix(value, `"`) || endsWithAny(name, nameLists)) {
		return false
	}
	quote := value[:1]
	_, after, closed := strings.Cut(strings.NewReplacer(`\\`, "", `\`+quote, "", quote+quote, "").Replace(value[1:]),
		quote)
	after = strings.TrimLeft(after, " ;")
	return closed && (after == "" || after[0] == '#')
}

// ofSession are the settings whose value describes the session that asks.
var ofSession = []string{
	"application_name", "client_encoding", "transaction_read_only", "transaction_isolation", "transaction_deferrable",
}

// isCompared reports whether a setting should be the same on all nodes. The agent's lists have checks of their own,
// and each node's free space decides its limit for the slots.
func isCompared(name string) bool {
	return !slices.Contains(ofNode, name) && !slices.Contains(ofSession, name) &&
		!strings.HasPrefix(name, notePrefix) && name != recycleSetting && name != "max_slot_wal_keep_size" &&
		name != "synchronous_standby_names" && name != "primary_slot_name" && name != "synchronized_standby_slots"
}

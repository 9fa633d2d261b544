package conninfo

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5/pgconn"
)

// sessionSetting is a setting that our sessions have, whatever the server, the database or the role sets for
// applications.
type sessionSetting struct {
	name, value string
	since       int  // the first major version that has it; 0 for all
	privileged  bool // only a superuser may set it
}

// sessionSettings leave out what a session has to observe, such as synchronous_commit and session_preload_libraries.
var sessionSettings = []sessionSetting{
	{name: "application_name", value: ApplicationName},
	{name: "role", value: "none"},

	// What a statement may do. A standby refuses serializable transactions.
	{name: "default_transaction_isolation", value: "read committed"},
	{name: "default_transaction_read_only", value: "off"},
	{name: "exit_on_error", value: "off"},
	{name: "temp_file_limit", value: "-1", privileged: true},

	// How long it may take. The callers' contexts limit that.
	{name: "statement_timeout", value: "0"},
	{name: "lock_timeout", value: "0"},
	{name: "idle_in_transaction_session_timeout", value: "0"},
	{name: "idle_session_timeout", value: "0", since: 14},
	{name: "transaction_timeout", value: "0", since: 17},

	// How it is read and run. A compiler or a worker takes longer to start than any of our queries takes to run.
	{name: "search_path", value: "pg_catalog"},
	{name: "standard_conforming_strings", value: "on"},
	{name: "jit", value: "off"},
	{name: "max_parallel_workers_per_gather", value: "0"},

	// How its result is written. The server converts nothing for SQL_ASCII: files, and the names of roles and
	// databases, need not be in the encoding of the database postgres.
	{name: "client_encoding", value: "SQL_ASCII"},
	{name: "client_min_messages", value: "error"},
	{name: "DateStyle", value: "ISO, MDY"},
	{name: "IntervalStyle", value: "postgres"},
	{name: "bytea_output", value: "hex"},
	{name: "extra_float_digits", value: "1"},
	{name: "quote_all_identifiers", value: "off"},

	// What is logged of it, since monitors run every few seconds. Errors are still logged. The server accepts the
	// setting of a library that is not loaded.
	{name: "pgaudit.log", value: "none", privileged: true},
	{name: "auto_explain.log_min_duration", value: "-1", privileged: true},
	{name: "log_statement", value: "none", privileged: true},
	{name: "log_duration", value: "off", privileged: true},
	{name: "log_min_duration_statement", value: "-1", privileged: true},
	{name: "log_min_duration_sample", value: "-1", since: 13, privileged: true},
	{name: "log_transaction_sample_rate", value: "0", privileged: true},
}

// Session is what decides which settings a server accepts. Every server accepts those of the zero value.
type Session struct {
	Major     int // the server's version; 0 if unknown
	Superuser bool
}

func (s Session) accepts(one sessionSetting) bool {
	return one.since <= s.Major && (s.Superuser || !one.privileged)
}

// Settings returns the settings for a startup message. There they override all others, cost no round trip, and are not
// logged.
func (s Session) Settings() map[string]string {
	all := map[string]string{}
	for _, one := range sessionSettings {
		if s.accepts(one) {
			all[one.name] = one.value
		}
	}
	return all
}

// programOptions returns the settings as libpq's parameter options, for pg_rewind and pg_basebackup. Their warnings are
// wanted.
func (s Session) programOptions() string {
	all := s.Settings()
	all["client_min_messages"] = "warning"
	var options []string
	for _, name := range slices.Sorted(maps.Keys(all)) {
		options = append(options, "-c", name+"="+strings.ReplaceAll(all[name], " ", `\ `))
	}
	return strings.Join(options, " ")
}

// The SQLSTATEs with which a server refuses a setting in the startup message.
const (
	codeUnknownSetting   = "42704"
	codeForbiddenSetting = "42501"
)

// Open opens a connection whose config has the Settings of the expected Session. If the server refuses one of them,
// Open connects again without it. If the server accepts more, an SQL session gets the others afterwards.
func Open(ctx context.Context, config *pgconn.Config) (*pgconn.PgConn, error) {
	conn, err := pgconn.ConnectConfig(ctx, config)
	if err != nil {
		err = cause(err)
		if fewer := withoutRefused(config, err); len(fewer.RuntimeParams) < len(config.RuntimeParams) {
			return Open(ctx, fewer)
		}
		return nil, err
	}
	// An extension may forbid a SET, which is no reason to give up a working session.
	if err := setMissing(ctx, conn, config.RuntimeParams); err != nil && conn.IsClosed() {
		return nil, err
	}
	return conn, nil
}

// withoutRefused returns a copy of config without the settings that may have caused the error.
func withoutRefused(config *pgconn.Config, err error) *pgconn.Config {
	var said *pgconn.PgError
	if !errors.As(err, &said) {
		return config
	}
	config = config.Copy()
	for _, one := range sessionSettings {
		if said.Code == codeUnknownSetting && one.since > 0 || said.Code == codeForbiddenSetting && one.privileged {
			delete(config.RuntimeParams, one.name)
		}
	}
	return config
}

// setMissing sets what the server accepts and the startup message has lacked. A replication connection is left as it
// is.
func setMissing(ctx context.Context, conn *pgconn.PgConn, sent map[string]string) error {
	actual := Session{Superuser: conn.ParameterStatus("is_superuser") == "on"}
	_, _ = fmt.Sscanf(conn.ParameterStatus("server_version"), "%d", &actual.Major) // stays unknown after an error
	var statements []string
	for _, one := range sessionSettings {
		if actual.accepts(one) && sent[one.name] == "" {
			statements = append(statements, "SET "+one.name+" = '"+one.value+"'")
		}
	}
	if len(statements) == 0 || sent["replication"] != "" {
		return nil
	}
	return conn.Exec(ctx, strings.Join(statements, "; ")).Close()
}

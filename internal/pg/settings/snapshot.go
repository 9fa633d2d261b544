package settings

import (
	"context"
	"encoding/hex"
	"errors"
	"slices"
	"strings"

	"pgsqlms/internal/pg/datadir"
	"pgsqlms/internal/pg/hook"
	"pgsqlms/internal/pg/query"
	"pgsqlms/internal/pg/restored"
	"pgsqlms/internal/pg/unlogged"
	"pgsqlms/internal/sys/maybe"
	"pgsqlms/internal/text/secret"
)

// Snapshot is the configuration of a running instance. Its values may hold secrets: show them with Shown.
type Snapshot struct {
	Role     string // that has asked
	Settings map[string]Setting
	FilesErr error // why pg_file_settings could not be read, which has the values that wait for a restart
	Rules    maybe.Result[[]Rule]
}

// Setting is one setting of an instance. Its values are normalized.
type Setting struct {
	Value   string // for a new session; if Pending, after the next start
	Running string // the value until then
	Pending bool   // Value waits for a restart
	Unknown bool   // Value would have to be read from the files; see Snapshot.FilesErr

	Default       bool // nothing sets it
	Defined       bool // by the server or a loaded library
	NeedsRestart  bool // a change does
	OnCommandLine bool // the server's command line sets it, which overrides the files

	kind, unit string
}

// Is reports whether text is a spelling of the setting's value.
func (s Setting) Is(text string) bool {
	return !s.Unknown && s.Value == normalize(text, s.kind, s.unit)
}

// Shown returns a setting's value, or a mask if it may hold a secret.
func Shown(name, value string) string {
	if mayHoldSecret(name, value) {
		return secret.Mask
	}
	return value
}

// Quoted returns a value in quotes if a person could not see where it ends.
func Quoted(value string) string {
	if value == "" || strings.ContainsAny(value, " ,") {
		return "'" + value + "'"
	}
	return value
}

// Describe returns what an instance has of a setting, for a person and without a secret.
func (s Snapshot) Describe(name string) string {
	one, found := s.Settings[name]
	value, running := Quoted(Shown(name, one.Value)), Quoted(Shown(name, one.Running))
	switch {
	case !found:
		return "no value"
	case one.Unknown && one.Pending:
		return "a new value after a restart (" + running + " until then)"
	case one.Unknown:
		return "an unknown value"
	case one.Pending:
		return value + " after a restart (" + running + " until then)"
	}
	return value
}

const (
	roleSQL = `SELECT current_user, pg_catalog.pg_has_role('pg_read_all_settings', 'usage'),
  pg_catalog.has_function_privilege('pg_catalog.pg_read_binary_file(text, bigint, bigint, boolean)', 'execute')`
	optionsSQL = `SELECT pg_catalog.encode(pg_catalog.pg_read_binary_file('postmaster.opts', 0, 65536, true), 'hex')`
	filesSQL   = `SELECT pg_catalog.lower(name), setting FROM pg_catalog.pg_file_settings WHERE name IS NOT NULL ` +
		`ORDER BY seqno`

	// For tcp_keepalives_idle and its like, the column setting describes this session's socket.
	settingsSQL = `
SELECT pg_catalog.lower(name), CASE WHEN name ~ '^tcp_' THEN reset_val ELSE setting END,
       boot_val, vartype, unit, context, source, pending_restart
FROM pg_catalog.pg_settings WHERE context <> 'internal'`
)

// ErrHidden means that the role sees only a part of the settings.
var ErrHidden = errors.New("the role may not read all settings")

// sessionSources are the sources of a value that only this session has.
var sessionSources = []string{"global", "database", "user", "database user", "client", "session"}

// Read queries an instance's configuration.
func Read(ctx context.Context, conn *query.Conn) (Snapshot, error) {
	role, err := conn.Rows(ctx, roleSQL, 3)
	if err != nil {
		return Snapshot{}, err
	}
	if len(role) != 1 || role[0][1] != "t" {
		return Snapshot{}, ErrHidden
	}
	// Reading the files comes first: it sets pending_restart in this session, also for a change that was not reloaded.
	files, filesErr := conn.Rows(ctx, filesSQL, 2)
	rows, err := conn.Rows(ctx, settingsSQL, 8)
	if err != nil {
		return Snapshot{}, err
	}
	var inOptions List
	if role[0][2] == "t" {
		if inOptions, err = readOptions(ctx, conn); err != nil {
			return Snapshot{}, err
		}
	}
	inFiles := List{}
	for _, r := range files {
		inFiles[r[0]] = r[1]
	}
	return Snapshot{
		Role: role[0][0], Settings: readSettings(rows, inFiles, inOptions, filesErr == nil), FilesErr: filesErr,
		Rules: maybe.Of(ReadRules(ctx, conn)),
	}, nil
}

// readOptions returns the settings on the server's command line, apart from the hooks. Its file has each argument in
// double quotes, and escapes nothing (CreateOptsFile in postmaster.c).
func readOptions(ctx context.Context, conn *query.Conn) (List, error) {
	rows, err := conn.Rows(ctx, optionsSQL, 1)
	if err != nil || len(rows) == 0 {
		return nil, err
	}
	text, err := hex.DecodeString(rows[0][0])
	_, arguments, _ := strings.Cut(strings.TrimSuffix(string(text), "\"\n"), ` "`)
	options := strings.Split(arguments, `" "`)
	for _, h := range hooks {
		options = h.Without(options)
	}
	return datadir.SettingsInOptions(options), err
}

// readSettings combines the rows of settingsSQL with the values in the files and on the command line, which the
// session's own settings hide.
func readSettings(rows [][]string, inFiles, inOptions List, filesKnown bool) map[string]Setting {
	all := map[string]Setting{}
	for name, value := range inFiles {
		if strings.Contains(name, ".") { // pg_settings has it only while its library is loaded
			all[name] = Setting{Value: value}
		}
	}
	for _, r := range rows {
		name, value, boot, kind, source := r[0], r[1], r[2], r[3], r[6]
		if option, set := inOptions[name]; set && (isHook(name, value) || slices.Contains(sessionSources, source)) {
			value, source = option, "command line"
		}
		if name == "datestyle" { // its case does not matter, and initdb's differs from the default's
			kind = "enum"
		}
		hooked := isHook(name, value)
		s := Setting{
			kind: kind, unit: r[4], Defined: true,
			NeedsRestart: r[5] == "postmaster" && !hooked, Pending: r[7] == "t" && !hooked,
			Default: source == "default", OnCommandLine: source == "command line" && !hooked,
		}
		s.Running = normalize(value, s.kind, s.unit)
		if s.Pending || hooked || slices.Contains(sessionSources, source) {
			inFile, set := inFiles[name]
			if value, s.Unknown, s.Default = inFile, !filesKnown, !set; !set {
				value = boot
			}
		}
		s.Value = normalize(value, s.kind, s.unit)
		all[name] = s
	}
	return all
}

// hooks run the command that the files have at the time of the call, unless the command line has one, too.
var hooks = []hook.Hook{unlogged.Hook, restored.Hook}

func isHook(name, value string) bool {
	return slices.ContainsFunc(hooks, func(h hook.Hook) bool { return h.Setting == name && h.Is(value) })
}

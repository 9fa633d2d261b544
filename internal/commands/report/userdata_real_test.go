//go:build realpg

package report

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/commands/shared/survey"
	"pgsqlms/internal/pg/pgtest"
)

var machine pgtest.Machine

func TestMain(m *testing.M) { os.Exit(machine.Run(m)) }

// Each of these puts a value into the log.
var statements = []string{
	"create table t(mail text unique, age int check (age > 0)); insert into t values ('alice', 1)",
	"insert into t values ('alice', 1)", "update t set age = 0", "select 'alice'::int", "select alice", "alice",
	"select 'alice\nFATAL:  alice\n2001-02-03 04:05:06 UTC,alice,\"alice\n'::int", `select '{"a": alice}'::json`,
	"select '" + strings.Repeat("alice ", 5000) + "'::int", "set work_mem = alice", "copy t from '/alice'",
	"copy t from program 'echo alice; echo alice >&2'", "prepare p(text) as select $1; execute p('alice')",
	"do $$ begin raise log 'file of alice'; raise 'alice' using detail = 'alice', hint = 'alice'; end $$",
	`do $$ begin raise 'could not open file "%": no', 'alice' using hint = 'File "alice" is missing.'; end $$`,
	"do $$ begin execute 'select alice'; end $$", "select from t where mail = 'alice'",
	"select 'alice', pg_terminate_backend(pg_backend_pid())",
}

// reportOfServer returns the report's file with the log of a server that has run the statements.
func reportOfServer(t *testing.T, settings ...string) string {
	n, dir := newNode(t, "", ""), filepath.Join(filepath.Dir(machine.Template), filepath.Base(t.Name()))
	require.NoError(t, exec.Command("cp", "-a", machine.Template, dir).Run())
	require.NoError(t, machine.Configure(dir+"/postgresql.conf", append(append(pgtest.Basics(dir),
		"logging_collector = on", "log_file_mode = 0644", "log_statement = all", "log_min_duration_statement = 0",
		"shared_preload_libraries = auto_explain", "auto_explain.log_min_duration = 0", "log_checkpoints = on",
		"log_directory = '"+dir+"-log'"), settings...)...))
	require.NoError(t, machine.Tool("pg_ctl", "start", "-D", dir, "-l", dir+"/output"))
	for _, statement := range statements {
		_ = machine.Tool("psql", "-h", dir, "-d", "application_name=alice", "-c", statement)
	}
	require.NoError(t, machine.Tool("pg_ctl", "stop", "-D", dir))

	config, err := os.ReadFile(dir + "/postgresql.conf")
	require.NoError(t, err)
	n.put("/pg/postgresql.conf", string(config))
	require.NoError(t, os.Chmod(dir+"-log", 0o755))
	require.NoError(t, os.Symlink(machine.Bin, n.root+"/bin"))
	require.NoError(t, os.Mkdir(n.root+"/usr", 0o755))
	require.NoError(t, os.Symlink("/usr/share", n.root+"/usr/share"))
	_, files := n.report("--with-user-data")
	require.Contains(t, files["logs/postgresql.log"], "'alice'")
	_, files = n.report()
	assert.NotContains(t, fmt.Sprint(files), "alice")
	assert.NotContains(t, fmt.Sprint(files), "2001-02-03")
	return files["logs/postgresql.log"]
}

func TestRealLogsKeepOnlyTheServersWords(t *testing.T) {
	formats := map[string][]string{
		"plain": nil, "csv": {"log_destination = csvlog"}, "bare": {"log_line_prefix = ''"},
		"verbose": {"log_line_prefix = '%t:%a:[%p]: '", "log_error_verbosity = verbose"},
	}
	if machine.Major >= 15 {
		formats["json"] = []string{"log_destination = jsonlog"}
	}
	for name, settings := range formats {
		t.Run(name, func(t *testing.T) {
			assert.Regexp(t, `(?s)starting PostgreSQL \d.*listening on Unix socket "/.*was shut down at 2.*`+
				`violates unique constraint.*terminating connection due to.*checkpoint complete: wrote \d.*is shut down`,
				reportOfServer(t, settings...))
		})
	}
}

func TestRealTranslatedLogsKeepOnlyTheServersWords(t *testing.T) {
	if found, _ := filepath.Glob("/usr/share/locale/de/LC_MESSAGES/postgres-*.mo"); found == nil {
		t.Skip("needs PostgreSQL's translations")
	}
	log := "2027-01-04 03:12:00 UTC [7] FEHLER:  ungültige Eingabesyntax für Typ integer: »alice« bei Zeichen 8\n" +
		"2027-01-04 03:12:00 UTC [7] ANWEISUNG:  select 'alice'::int\n" +
		"2027-01-04 03:12:00 UTC [7] LOG:  Redo beginnt bei 0/3000028\n"
	var i survey.Instance
	i.BinDir, i.User = machine.Bin, machine.User
	for _, locale := range []string{"de_DE.UTF-8", ""} {
		catalog, err := readCatalog("", i, locale)
		require.NoError(t, err)
		own := serverWords{catalog: catalog}.ofFile([]string{log})
		assert.NotContains(t, own, "alice")
		assert.Regexp(t, `(?s)FEHLER:  ungültige Eingabesyntax.*ANWEISUNG:  \*+\n.*Redo beginnt bei 0/3000028`, own)
	}
}

//go:build realpg

package settings

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/pg"
	"pgsqlms/internal/pg/pgtest"
	"pgsqlms/internal/pg/query"
)

var machine pgtest.Machine

func TestMain(m *testing.M) { os.Exit(machine.Run(m)) }

// server is an instance of a test's own.
type server struct {
	pg.Config
	t *testing.T
}

func newServer(t *testing.T) server {
	t.Helper()
	dir := filepath.Join(filepath.Dir(machine.Template), t.Name())
	require.NoError(t, exec.Command("cp", "-a", machine.Template, dir).Run())
	require.NoError(t, machine.Configure(filepath.Join(dir, "postgresql.conf"), pgtest.Basics(dir)...))
	s := server{pg.Config{BinDir: machine.Bin, PGData: dir, DataDir: dir, Host: dir, Port: 5432, User: machine.User}, t}
	t.Cleanup(func() { _ = machine.Tool("pg_ctl", "stop", "-D", dir, "-m", "immediate") })
	return s
}

func (s server) control(action string) error {
	return machine.Tool("pg_ctl", action, "-D", s.DataDir, "-l", filepath.Join(s.DataDir, "log"))
}

func (s server) sql(statement string) string {
	s.t.Helper()
	conn, err := pg.New(s.Config).Connect(s.t.Context())
	require.NoError(s.t, err)
	defer conn.Close()
	rows, err := conn.Rows(s.t.Context(), statement, 1)
	require.NoError(s.t, err)
	if len(rows) == 0 {
		return ""
	}
	return rows[0][0]
}

func (s server) snapshot(as string) (Snapshot, error) {
	conn, err := pg.New(s.Config).Connect(s.t.Context())
	require.NoError(s.t, err)
	defer conn.Close()
	_, err = conn.Rows(s.t.Context(), "SET ROLE "+as, 0)
	require.NoError(s.t, err)
	return Read(s.t.Context(), conn)
}

func (s server) apply(how func(context.Context, pg.Config, List) (Change, error), wanted List) {
	s.t.Helper()
	change, err := how(s.t.Context(), s.Config, wanted)
	require.NoError(s.t, err)
	require.Empty(s.t, change.Refused)
}

func TestRealTrialRejectsWhatWouldNotStart(t *testing.T) {
	s := newServer(t)
	require.NoError(t, s.control("start"))
	started := s.sql("SELECT pg_postmaster_start_time()")
	for words, want := range map[string]string{
		"work_mem=64MB shared_preload_libraries=pg_stat_statements huge_pages=off": "",
		"no_such_mem=1MB":                  "unrecognized",
		"work_mem=lots":                    "invalid value",
		"work_mem=1":                       "outside the valid range",
		"wal_level=much":                   "replica, logical",
		"log_min_messages=much":            "invalid value",
		"block_size=1024":                  "cannot be changed",
		"wal_level=minimal":                "no standby could stream",
		"max_connections=2":                "must be less than",
		"shared_preload_libraries=missing": "missing",
		"ssl=on":                           "server.crt",
		"shared_preload_libraries=pg_stat_statements pg_stat_statements.max=3": "outside the valid range",
	} {
		wanted, err := Parse(words)
		require.NoError(t, err)
		refused, err := Validate(t.Context(), s.Config, wanted)
		require.NoError(t, err, words)
		assert.Equal(t, want == "", len(refused) == 0, "%s: %v", words, refused)
		assert.Contains(t, refused.String(), want, words)
	}
	if machine.Major >= 13 {
		refused, err := Validate(t.Context(), s.Config, List{"shared_buffers": "7TB"})
		require.NoError(t, err)
		assert.Contains(t, refused.String(), "of shared memory")
	}
	assert.Equal(t, started, s.sql("SELECT pg_postmaster_start_time()"))
}

func TestRealSettingsSurviveAlterSystem(t *testing.T) {
	s := newServer(t)
	require.NoError(t, s.control("start"))
	s.sql("ALTER SYSTEM SET work_mem = '1MB'")
	wanted := List{"work_mem": "8MB", "log_line_prefix": `it's \ #`, "search_path": `"a b", c`}
	s.apply(Apply, wanted)
	info, err := os.Stat(filepath.Join(s.DataDir, autoConfName))
	require.NoError(t, err)
	assert.Equal(t, machine.User.UID, info.Sys().(*syscall.Stat_t).Uid)
	assert.Equal(t, os.FileMode(0o600), info.Mode())

	s.sql("ALTER SYSTEM SET jit = off")
	change, err := Apply(t.Context(), s.Config, wanted)
	require.NoError(t, err)
	assert.False(t, change.Written)
	require.NoError(t, s.control("restart"))
	report, err := pg.New(s.Config).Report(t.Context())
	require.NoError(t, err)
	assert.Equal(t, wanted.asNoted(), NotesOf(&report).Applied)
	snapshot, err := s.snapshot("NONE")
	require.NoError(t, err)
	for name, value := range wanted {
		assert.Equal(t, value, snapshot.Settings[name].Value)
	}

	s.apply(Apply, nil)
	require.NoError(t, s.control("restart"))
	assert.Equal(t, "4MB off", s.sql("SELECT current_setting('work_mem') || ' ' || current_setting('jit')"))
}

// A standby was down while max_connections was lowered, or unset.
func TestRealStandbyStartsAfterALowering(t *testing.T) {
	for value, wanted := range map[string]List{"50": {"max_connections": "50"}, "100": nil} {
		t.Run(value, func(t *testing.T) {
			require.NoError(t,
				os.MkdirAll(filepath.Join(filepath.Dir(machine.Template), filepath.Dir(t.Name())), 0o755))
			s := newServer(t)
			s.apply(Apply, List{"max_connections": "120"})
			require.NoError(t, s.control("start"))
			require.NoError(t, s.control("stop"))
			require.NoError(t, pg.New(s.Config).SetStandby(t.Context()))

			s.apply(ApplyBeforeStart, wanted)
			require.NoError(t, s.control("start"))
			s.apply(Apply, wanted)
			require.NoError(t, s.control("reload"))
			pgtest.WaitFor(t, "the lower value waits for a restart", func() bool {
				snapshot, err := s.snapshot("NONE")
				return err == nil && snapshot.Describe("max_connections") == value+" after a restart (120 until then)"
			})
		})
	}
}

func TestRealSnapshotWithLeastRights(t *testing.T) {
	s := newServer(t)
	require.NoError(t, s.control("start"))
	s.sql("CREATE ROLE replicator")
	_, err := s.snapshot("replicator")
	require.ErrorIs(t, err, ErrHidden)

	s.sql("GRANT pg_monitor TO replicator")
	s.sql("ALTER SYSTEM SET shared_buffers = '8192kB'")
	snapshot, err := s.snapshot("replicator")
	require.NoError(t, err)
	assert.True(t, query.IsNoPrivilege(snapshot.FilesErr) && query.IsNoPrivilege(snapshot.Rules.Failure()))

	s.sql(`GRANT SELECT ON pg_file_settings, pg_hba_file_rules TO replicator;
		GRANT EXECUTE ON FUNCTION pg_show_all_file_settings(), pg_hba_file_rules() TO replicator`)
	snapshot, err = s.snapshot("replicator")
	require.NoError(t, err)
	assert.Equal(t, "8MB after a restart (4MB until then)", snapshot.Describe("shared_buffers"),
		"also without a reload")
	rules, err := snapshot.Rules.Get()
	require.NoError(t, err)
	assert.True(t, strings.HasPrefix(rules[0].String(), "local all all peer"), rules)
}

// Each verdict is compared with a real start.
func TestRealTrialCoversTheLogAndTheSlots(t *testing.T) {
	s := newServer(t)
	base := List{"wal_level": "logical", "max_prepared_transactions": "2"}
	s.apply(Apply, base)
	require.NoError(t, s.control("start"))
	s.sql("SELECT pg_create_physical_replication_slot('a')::text")
	refused, err := Validate(t.Context(), s.Config, List{"wal_level": "replica"})
	require.NoError(t, err)
	assert.Empty(t, refused, "a physical slot")
	s.sql("SELECT pg_create_logical_replication_slot('b', 'pgoutput')::text")
	s.sql("BEGIN; PREPARE TRANSACTION 'a'")
	require.NoError(t, s.control("stop"))
	require.NoError(t, os.WriteFile(filepath.Join(s.DataDir, "roots.csv"), nil, 0o644))
	before, err := readAutoConf(s.Config)
	require.NoError(t, err)
	underReplica := "needs wal_level=logical"
	if machine.Major >= logicalOnDemandMajor {
		underReplica = ""
	}
	const logs = "logging_collector=on log_directory=. "
	cases := map[string]string{
		"logging_collector=on log_directory=/usr":       "permission denied",
		"logging_collector=on log_directory=/usr/new":   "permission denied",
		"logging_collector=on log_directory=new/deeper": "no such file",
		"logging_collector=on log_directory=other":      "",
		"logging_collector=off log_directory=/usr":      "",
		"max_replication_slots=1":                       "max_replication_slots=2 or more",
		"max_replication_slots=2":                       "",
		"wal_level=replica":                             underReplica,

		logs + "log_filename=/var/log/postgresql/a.log":                  "no such file",
		logs + "log_filename=a-%D.log":                                   "no such file",
		logs + "log_filename=":                                           "is a directory",
		logs + "log_filename=" + strings.Repeat("%F", 30):                "too long",
		logs + "log_filename=roots.log":                                  "",
		logs + "log_filename=roots.log log_destination=csvlog":           "permission denied",
		logs + "log_filename=pg_stat/%a-%%D.log":                         "",
		"logging_collector=on log_directory=":                            "permission denied",
		"logging_collector=on log_directory=fresh log_filename=%Y/a.log": "no such file",
		"logging_collector=on log_directory=unmade log_filename=":        "is a directory",

		"max_prepared_transactions=0":                             "max_prepared_transactions=1 or more",
		"max_prepared_transactions=1":                             "",
		"dynamic_shared_memory_type=mmap shared_memory_type=sysv": "",
	}
	if pool, err := hugePagePool(0); err == nil && pool == 0 {
		cases["huge_pages=on"] = "huge pages"
	}
	if machine.Major >= 13 {
		cases["huge_pages=on shared_memory_type=sysv"] = "shared_memory_type=mmap"
	}
	for words, want := range cases {
		wanted, err := Parse(words)
		require.NoError(t, err)
		file := before.with(wanted, Names(wanted)...)
		if err := try(t.Context(), s.Config, inDataDir, file, Names(wanted)); want == "" {
			assert.NoError(t, err, words)
		} else {
			assert.ErrorContains(t, err, want, words)
		}
		require.NoError(t, replaceAutoConf(t.Context(), s.Config, before, file))
		assert.Equal(t, want == "", s.control("start") == nil, words)
		_ = s.control("stop")
		require.NoError(t, replaceAutoConf(t.Context(), s.Config, file, before))
	}
}

// The node has applied the change while it ran, and starts again before the primary does.
func TestRealStandbyStartsWithAPendingLowering(t *testing.T) {
	s := newServer(t)
	s.apply(Apply, List{"max_connections": "120"})
	require.NoError(t, s.control("start"))
	require.NoError(t, s.control("stop"))
	require.NoError(t, pg.New(s.Config).SetStandby(t.Context()))
	noTrial := s.Config
	noTrial.BinDir = s.DataDir + "-bin"
	require.NoError(t, os.Mkdir(noTrial.BinDir, 0o755))
	require.NoError(t, os.Symlink(s.Program("pg_controldata"), noTrial.Program("pg_controldata")))

	wanted := List{"max_connections": "50"}
	s.apply(Apply, wanted)
	_, err := ApplyBeforeStart(t.Context(), noTrial, wanted.With(List{"work_mem": "8MB"}))
	require.Error(t, err)
	if assert.NoError(t, s.control("start"), "although no trial could run") {
		assert.Equal(t, "4MB", s.sql("SHOW work_mem"))
		require.NoError(t, s.control("stop"))
	}

	s.apply(Apply, nil)
	s.apply(ApplyBeforeStart, nil)
	require.NoError(t, s.control("start"), "after an unset")
}

func TestRealSnapshotSeesBehindTheSessionsSettings(t *testing.T) {
	s := newServer(t)
	s.apply(Apply, List{"log_min_duration_statement": "1s", "log_statement": "all"})
	require.NoError(t, machine.Tool("pg_ctl", "start", "-D", s.DataDir, "-l", filepath.Join(s.DataDir, "log"), "-o",
		"-c log_statement=ddl"))
	snapshot, err := s.snapshot("NONE")
	require.NoError(t, err)
	assert.Equal(t, "1s", snapshot.Describe("log_min_duration_statement"))
	assert.Equal(t, "ddl", snapshot.Describe("log_statement"))
	assert.True(t, snapshot.Settings["log_statement"].OnCommandLine)
	assert.True(t, snapshot.Settings["datestyle"].Is("ISO, MDY"))
}

// wrapped returns the configuration in which a line of shell runs before each postgres.
func (s server) wrapped(line string) pg.Config {
	c := s.Config
	c.BinDir = s.DataDir + "-bin"
	require.NoError(s.t, os.MkdirAll(c.BinDir, 0o755))
	require.NoError(s.t,
		os.WriteFile(c.Program("postgres"), []byte("#!/bin/sh\n"+line+"\nexec "+s.Program("postgres")+` "$@"`), 0o755))
	return c
}

func TestRealTrialAsksTheKernel(t *testing.T) {
	if machine.Major < 13 {
		t.Skip("the trial of PostgreSQL 12 ends before it allocates anything")
	}
	s := newServer(t)
	refused, err := Validate(t.Context(), s.wrapped("ulimit -n 40"), List{"max_connections": "90"})
	require.NoError(t, err)
	assert.Contains(t, refused.String(), "insufficient file descriptors")
	refused, err = Validate(t.Context(), s.Config, List{"dynamic_library_path": "/opt"})
	require.NoError(t, err)
	assert.Contains(t, refused.String(), "libpqwalreceiver")
	refused, err = Validate(t.Context(), s.wrapped("ulimit -n 100"), List{"io_method": "io_uring"})
	require.NoError(t, err)
	assert.Contains(t, refused, "io_method")
}

func TestRealTrialStaysInTheDataDirectoryAndLeavesNothing(t *testing.T) {
	s := newServer(t)
	require.NoError(t, s.control("start"))
	list := func() []string {
		top, _ := filepath.Glob(s.DataDir + "/*")
		return top
	}
	require.NoError(t, os.Mkdir(filepath.Join(s.DataDir, trialPrefix+"running"), 0o700))
	before, killed := list(), filepath.Join(s.DataDir, trialPrefix+"killed")
	require.NoError(t, os.Mkdir(killed, 0o700))
	require.NoError(t, os.Chtimes(killed, time.Time{}, time.Now().Add(-2*abandonedAfter)))

	confined := s.wrapped(`case "$*" in *data_directory=` + s.DataDir + `/pgsql_tmp*) ;; *) exit 1 ;; esac`)
	change, err := Apply(t.Context(), confined, List{
		"max_connections": "90", "logging_collector": "on", "log_directory": "new",
	})
	require.NoError(t, err)
	assert.Empty(t, change.Refused)
	assert.Equal(t, before, list())
	assert.Equal(t, "100", s.sql("SHOW max_connections"))
}

func TestRealTrialOfACommandWritesNothingToTheDataDirectory(t *testing.T) {
	s := newServer(t)
	before := time.Unix(1e9, 0)
	require.NoError(t, os.Chtimes(s.DataDir, before, before))
	refused, err := Validate(t.Context(), s.Config, List{"logging_collector": "on", "log_directory": "new"})
	require.NoError(t, err)
	assert.Empty(t, refused)
	require.NoError(t, TryStart(t.Context(), s.Config))
	info, err := os.Stat(s.DataDir)
	require.NoError(t, err)
	assert.Equal(t, before, info.ModTime())
}

func TestRealTrialChecksHugePagesForAnySetting(t *testing.T) {
	if pool, err := hugePagePool(0); err != nil || pool > 0 {
		t.Skip("the machine may have huge pages")
	}
	s := newServer(t)
	require.NoError(t, machine.Configure(filepath.Join(s.DataDir, "postgresql.conf"), "huge_pages = on"))
	refused, err := Validate(t.Context(), s.Config, List{"track_activity_query_size": "100kB"})
	require.NoError(t, err)
	assert.Contains(t, refused.String(), "huge pages")
}

func TestRealTrialHasTheAdministratorsFilesOfAnyName(t *testing.T) {
	s, dir := newServer(t), t.TempDir()+"/trial"
	require.NoError(t, os.Mkdir(s.DataDir+"/pg_certs", 0o755))
	require.NoError(t, os.WriteFile(s.DataDir+"/pg_certs/a.crt", nil, 0o644))
	require.NoError(t, os.Symlink("pg_certs/a.crt", s.DataDir+"/pg_server.crt"))
	require.NoError(t, fillTrialDir(dir, s.DataDir, ""))
	assert.FileExists(t, dir+"/pg_certs/a.crt")
	assert.FileExists(t, dir+"/pg_server.crt")
	own, err := os.ReadDir(machine.Template)
	require.NoError(t, err)
	for _, entry := range own {
		if entry.IsDir() {
			assert.DirExists(t, filepath.Join(dir, entry.Name()),
				"a link would let the trial change the server's files")
		}
	}
}

func TestRealHiddenSettingsAreKnown(t *testing.T) {
	s := newServer(t)
	require.NoError(t, s.control("start"))
	s.sql("CREATE ROLE app")
	s.sql("CREATE FUNCTION seen() RETURNS SETOF text SET ROLE app LANGUAGE sql AS 'SELECT name FROM pg_settings'")
	hidden := s.sql("SELECT string_agg(name, ' ') FROM pg_settings WHERE name NOT IN (SELECT seen())")
	require.Contains(t, hidden, "shared_preload_libraries")
	for name := range strings.FieldsSeq(hidden) {
		assert.True(t, isHidden(name), name)
	}
}

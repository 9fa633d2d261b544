//go:build realpg

package setup

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/commands/setup/local"
	"pgsqlms/internal/commands/setup/setuptest"
	"pgsqlms/internal/pg/query"
	"pgsqlms/internal/sys/runner"
	"pgsqlms/metadata"
)

// append adds text to files, whose paths are relative to the data directory.
func (i *instance) append(files texts) {
	for name, text := range files {
		path := filepath.Join(i.Layout.DataDir, name)
		old, _ := i.Disk().Read(path)
		require.NoError(i.t, i.writeCopy(path, old+text+"\n"))
	}
}

// askAs has a joining node ask the running instance as its primary.
func (i *instance) askAs(p *joinPlanner) {
	to, err := i.DB.UsableConninfo(i.t.Context(), "host="+i.Root+" user="+here.User.Name)
	require.NoError(i.t, err)
	p.Node, p.Checks, p.source = "n2", nil, source{node: "n1", sql: to, at: to}
	require.NoError(i.t,
		i.WithConn(i.t.Context(), func(conn *query.Conn) error { return p.readSource(i.t.Context(), conn) }))
	require.NoError(i.t, p.checkSourceConfig(i.t.Context()))
}

func TestRealThePrimarySendsItsConfigurationAndNothingElse(t *testing.T) {
	i := newInstance(t)
	require.NoError(t, os.Symlink(i.Root+"/far/away", i.Layout.DataDir+"/linked.d"))
	files := texts{
		local.ConfigName: "# \xe4 include 'private'\n INCLUDE_DIR='linked.d/' # a\r\ninclude_if_exists " +
			"'none'\ninclude plain\ninclude.a = 'private'",
		AutoConfigName:    "",
		"plain":           "include'" + i.Root + "/it''s ä'",
		"../it's ä":       "",
		"linked.d/a.conf": "include_if_exists './../b'",
		"b":               "include_dir '../site'",
		"../site/1.conf":  "work_mem = 1MB",
		"../site/2.conf":  "Work_Mem 77MB",
		local.HBAName: `host @"a b",@lists/c x@private,"@private","a #, @private",@../admins ::1/128 md5 # ` +
			`@private`,
		"a b":           "one",
		"lists/c":       "two, @d # @private",
		"lists/d":       "three\r\nfour",
		"../admins":     "alice",
		"pg_ident.conf": "map @person postgres",
		"person":        "bob",
	}
	if here.Major >= 16 {
		files[local.HBAName] = "include_dir \\\n \"hba.d\"\n" + files[local.HBAName]
		files["hba.d/a.conf"], files["e"] = "include ../e\ninclude_if_exists none", ""
		files["pg_ident.conf"] += "\n  include_if_exists f"
		files["f"] = "other a b"
	}
	i.append(files)
	i.append(texts{"private": "", "../site/.a.conf": "", "../site/a.conf.bak": "", "../site/dir.conf/a.conf": ""})
	var want []string
	for name := range files {
		want = append(want, filepath.Join(i.Layout.DataDir, name))
	}
	i.Ctl("start")
	for _, prepare := range []func(){func() {}, i.CreateRole} {
		prepare()
		i.askAs(&i.joinPlanner)
		require.Empty(t, i.Checks)
		require.ElementsMatch(t, want, i.source.config.files.paths())
	}
	loaded, err := i.source.config.load()
	require.NoError(t, err)
	assert.Equal(t, "77MB", loaded.Settings["work_mem"].Value)
	rules, err := i.source.config.running.Rules.Get()
	require.NoError(t, err)
	require.Len(t, loaded.Rules, len(rules))
	assert.Equal(t, rules[len(rules)-1].Databases, loaded.Rules[len(rules)-1].Databases)

	i.append(texts{"plain": "include 'b'", "b": "include 'plain'"})
	i.askAs(&i.joinPlanner)
	require.True(t, i.Refused(), "a cycle")
}

func TestRealTheFunctionOfAnEarlierReleaseLosesNoFile(t *testing.T) {
	i := newInstance(t)
	i.append(texts{local.ConfigName: "include_dir 'conf.d'", "conf.d/a.conf": "work_mem = 1MB"})
	i.Ctl("start")
	i.CreateRole()
	i.SQL("postgres", `CREATE OR REPLACE FUNCTION pgsqlms.configuration_files() RETURNS TABLE (path text, content bytea) LANGUAGE sql AS $$
		SELECT path, pg_read_binary_file(path) FROM (SELECT setting FROM pg_settings WHERE name IN ('config_file', 'hba_file', 'ident_file')
		UNION SELECT sourcefile FROM pg_file_settings) f (path) $$`)
	i.askAs(&i.joinPlanner)
	require.Empty(t, i.Checks)

	i.append(texts{"conf.d/b.conf": "include '../site'", "site": "work_mem = 2MB"})
	i.askAs(&i.joinPlanner)
	require.True(t, i.Refused())
	assert.Contains(t, i.Checks[0].Found, "/site")

	first := initPlanner{Planner: i.Planner}
	require.NoError(t,
		i.WithConn(t.Context(), func(conn *query.Conn) error { return first.completeRole(t.Context(), conn) }))
	i.askAs(&i.joinPlanner)
	assert.Empty(t, i.Checks)
}

// PostgreSQL 19 takes memory by the planner's estimate. A stored function may have no LIMIT, and pg_upgrade keeps it.
func TestRealTheFilesAreReadWithLittleMemory(t *testing.T) {
	i := newInstance(t)
	i.Ctl("start")
	running, err := i.DB.Processes()
	require.NoError(t, err)
	limited, err := runner.Run(t.Context(), runner.Cmd{
		Path: "/usr/bin/prlimit",
		Args: []string{fmt.Sprint("--pid=", running.Postmaster), fmt.Sprint("--data=", 128<<20)}, User: &here.User,
	})
	require.NoError(t, err)
	require.Zero(t, limited.Code, limited.Stderr)
	read := func() {
		i.askAs(&i.joinPlanner)
		require.Len(t, i.source.config.files, 4)
	}
	read()
	i.CreateRole()
	i.SQL("postgres", "select * from pgsqlms.configuration_files()") // its LIMIT alone suffices

	earlier := regexp.MustCompile(`LIMIT \d\d+`).ReplaceAllString(query.FilesFunctionSQL, "")
	require.NotEqual(t, query.FilesFunctionSQL, earlier)
	i.SQL("postgres", earlier)
	read()
}

func TestRealACloneGetsTheLinkedFiles(t *testing.T) {
	primary, n := newInstance(t), newInstance(t)
	require.NoError(t, os.Symlink(primary.Root+"/kept", primary.Layout.DataDir+"/linked.conf"))
	primary.append(texts{local.ConfigName: "include_if_exists 'linked.conf'", "linked.conf": "work_mem = 77MB"})
	primary.Ctl("start")
	primary.askAs(&n.joinPlanner)
	n.source.config.files = texts{n.Layout.DataDir +
		"/linked.conf": n.source.config.files[primary.Layout.DataDir+"/linked.conf"]} // as if at the same path
	n.addBaseBackup()
	n.addComparison()
	for _, s := range n.Steps {
		require.NoError(t, s.Do(t.Context(), func(_, _ uint64) {}))
	}
}

func TestRealANodeIsNotAdmittedWithADifferenceThatThePlanHasNotShown(t *testing.T) {
	primary, n := newInstance(t), newInstance(t)
	primary.append(texts{local.ConfigName: "archive_command = 'KEY=made-up true'\nwork_mem = 8192"})
	n.append(texts{local.ConfigName: "work_mem = 8MB\nenable_sort = yes\ncluster_name = 'own'"})
	primary.Ctl("start")
	primary.askAs(&n.joinPlanner)
	require.NoError(t, n.compareStandby(t.Context(), nil))
	require.Len(t, n.Checks, 1)
	assert.Contains(t, n.Checks[0].Found, "archive_command")
	assert.NotRegexp(t, "made-up|work_mem|enable_sort|cluster_name", n.Checks[0].Found)

	n.addComparison()
	step := n.Steps[0]
	require.NoError(t, step.Do(t.Context(), nil))
	primary.append(texts{local.ConfigName: "work_mem = 9MB", local.HBAName: "host all all all reject",
		"pg_ident.conf": "a b c"})
	assert.Regexp(t, `work_mem .*pg_hba.conf:\d+ on n1.*pg_ident.conf`, step.Do(t.Context(), nil))
}

func TestRealRulesWithWhichNoServerStartsAreNotCopied(t *testing.T) {
	i := newInstance(t)
	i.append(texts{local.HBAName: "hostssl all all all md5"})
	i.Ctl("start")
	i.askAs(&i.joinPlanner)
	require.False(t, i.Refused())
	i.append(texts{local.HBAName: "host mistake"})
	i.askAs(&i.joinPlanner)
	assert.True(t, i.Refused())
}

func TestRealACloneIsRefusedUntilItHasPassedTheComparison(t *testing.T) {
	primary, n := newInstance(t), newInstance(t)
	primary.Ctl("start")
	primary.askAs(&n.joinPlanner)
	n.Layout.Major = here.Major
	n.addBaseBackup()
	require.NoError(t, n.Steps[0].Do(t.Context(), func(_, _ uint64) {}))
	refusesAgain := func() bool {
		primary.askAs(&n.joinPlanner)
		require.NoError(t, n.Run(t.Context(), n.LookAtData, n.takeInStandby))
		return n.Refused()
	}
	primary.append(texts{local.ConfigName: "work_mem = 9MB"})
	require.ErrorContains(t, n.compareResult(t.Context()), "work_mem")
	assert.True(t, refusesAgain())

	n.append(texts{local.ConfigName: "work_mem = 9MB"})
	require.False(t, refusesAgain(), n.Checks)
	require.NoError(t, n.compareResult(t.Context()))
	n.append(texts{local.ConfigName: "work_mem = 10MB"})
	assert.False(t, refusesAgain(), "it has passed")
}

func TestRealSettingsForAllNodesAreNotCompared(t *testing.T) {
	primary, n := newInstance(t), newInstance(t)
	primary.Ctl("start")
	primary.askAs(&n.joinPlanner)
	n.overwrite(texts{n.Layout.ConfigFile: setuptest.ContentOf(t, primary.Layout.ConfigFile)})
	n.Primitive.Params = map[string]string{metadata.Settings: "work_mem=9MB"}
	primary.append(texts{AutoConfigName: "work_mem = 9MB\nenable_sort = off\npgsqlms.settings = 'enable_sort=off'"})
	n.append(texts{AutoConfigName: "geqo = off\npgsqlms.settings = 'geqo=off'"})
	assert.NoError(t, n.compareResult(t.Context()))
}

func TestRealLinkedCertificatesAreNamedBeforeAnyChange(t *testing.T) {
	i := newInstance(t)
	i.append(texts{"../tls/a.crt": "a", "regular.crt": "a"})
	require.NoError(t, os.Symlink("../tls/a.crt", i.Layout.DataDir+"/server.crt"))
	require.NoError(t, os.Symlink("../tls", i.Layout.DataDir+"/certs"))
	i.Ctl("start")
	for file, linked := range map[string]bool{
		"server.crt": true, i.Layout.DataDir + "/certs/a.crt": true, "regular.crt": false, "../tls/a.crt": false,
	} {
		i.askAs(&i.joinPlanner)
		i.source.settings["ssl"], i.source.settings["ssl_cert_file"], i.Layout.User.Home = "on", file, i.Root
		require.NoError(t, i.checkPlaces(t.Context()))
		assert.Equal(t, linked, i.Refused(), "%s: %v", file, i.Checks)
		assert.Equal(t, linked, i.primaryFiller().verify(t.Context()) != nil, file)
	}
}

package report

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/user"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/spf13/pflag"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/commands/shared/cli"
	"pgsqlms/internal/commands/shared/commandtest"
	"pgsqlms/internal/crm"
)

// node is a machine in a directory, with a cluster of fake tools.
type node struct {
	*commandtest.FakeCluster
	t    *testing.T
	root string
	run  Runner
}

// newNode returns a node whose PostgreSQL is in /pg. Its fence device has the nvpairs, and its resource the parameters.
func newNode(t *testing.T, fence, parameters string) *node {
	n := &node{FakeCluster: commandtest.NewFakeCluster(t), t: t, root: t.TempDir()}
	require.NoError(t, os.Chmod(filepath.Dir(n.root), 0o755))
	require.NoError(t, os.Chmod(n.root, 0o755))
	owner := "nobody"
	if me, err := user.Current(); err == nil && me.Uid != "0" {
		owner = me.Username
	}
	n.Write("now.cib", `<cib><!-- S3CRET-comment --><configuration><nodes><node id="1" uname="n1"/></nodes><resources>`+
		`<primitive id="f" class="stonith" type="fence_ipmilan"><instance_attributes>`+fence+
		`</instance_attributes></primitive>`+commandtest.Primitive("db", pair("system_user", owner)+
		pair("pgdata", n.root+"/pg")+pair("bindir", n.root+"/bin")+parameters)+
		`</resources></configuration><status><lrm_rsc_op op-digest="S3CRET-digest" transition-key="4:1"/></status></cib>`)
	n.Call.Environ = append(n.Call.Environ, "PGSQLMS_LOG_DIR="+n.root+"/agent", "HA_RSCTMP="+n.root+"/run")
	n.put("/pg/postgresql.conf", "logging_collector = on\ninclude_dir 'conf.d'\n")
	n.put("/pg/conf.d/empty.conf", "")
	n.put("/pg/pg_hba.conf", "local all all peer map=admins\n")
	n.run = func(_ context.Context, p cli.Process) cli.ExitCode {
		fmt.Fprintf(p.Stdout, "[%q]\n", strings.Join(p.Args, " "))
		return cli.ExitWrong
	}
	return n
}

func pair(name, value string) string {
	return `<nvpair id="p" name="` + name + `" value="` + value + `"/>`
}

func (n *node) put(path, text string) {
	require.NoError(n.t, os.MkdirAll(filepath.Dir(n.root+path), 0o755))
	require.NoError(n.t, commandtest.WriteProgram(n.root+path, []byte(text), 0o755))
}

func (n *node) call(ctx context.Context, args ...string) (cli.ExitCode, error) {
	flags := pflag.NewFlagSet("report", pflag.ContinueOnError)
	action := commandBelow(n.root, n.run).Setup(flags)
	require.NoError(n.t, flags.Parse(args))
	n.Out.Reset()
	n.Call.Output = cli.OutputJSON
	return action(ctx, n.Call)
}

// report runs the command, and returns its output and the files of its archive.
func (n *node) report(args ...string) (v View, files map[string]string) {
	code, err := n.call(n.t.Context(), append(args, "--file", n.t.TempDir()+"/r.tar.gz")...)
	require.NoError(n.t, err)
	require.Equal(n.t, cli.ExitWell, code)
	require.NoError(n.t, json.Unmarshal(n.Out.Bytes(), &v))
	archive, err := os.ReadFile(v.File)
	require.NoError(n.t, err)
	require.Len(n.t, archive, v.Bytes)
	unpacked, err := gzip.NewReader(bytes.NewReader(archive))
	require.NoError(n.t, err)
	files = map[string]string{}
	for r := tar.NewReader(unpacked); ; {
		header, err := r.Next()
		if errors.Is(err, io.EOF) {
			require.Len(n.t, files, len(v.Files)+1)
			return v, files
		}
		require.NoError(n.t, err)
		text, err := io.ReadAll(r)
		require.NoError(n.t, err)
		_, name, _ := strings.Cut(header.Name, "/")
		files[name] = string(text)
	}
}

func serverLine(t time.Time, text string) string {
	return t.UTC().Format("2006-01-02 15:04:05.000 MST") + " [7] " + text + "\n"
}

func TestNoSecretIsInTheArchive(t *testing.T) {
	n := newNode(t, pair("ip", "192.0.2.7")+pair("passwd", "S3CRET-fence")+pair("hook", "https://h/S3CRET-hook"),
		pair("settings", "work_mem=8MB archive_command='ship S3CRET-settings %p'")+
			pair("start_opts", "-c app.api-key=S3CRET-option"))
	n.put("/pg/conf.d/a.conf", "shared_buffers = 1GB # S3CRET-remark\n#restore_command = 'get S3CRET-old %f'\n"+
		"app.jwt_secret = 'S3CRET-jwt'\napp.other = 'S3CRET-other'\nrestore_command = 'fetch %f\n  --with S3CRET-rest'\n"+
		"include 'missing.conf'\n")
	n.put("/pg/postgresql.auto.conf", "primary_conninfo = 'host=n2 password=''S3CRET-conninfo two'''\n")
	n.put("/pg/pg_hba.conf", "local all all ldap ldapbindpasswd=\"S3CRET-ldap two\" map=admins # S3CRET-remark\n"+
		"host all all all radius radiussecrets=\"S3CRET-radius1,S3CRET-radius2\" radiusservers=S3CRET-server\n")
	n.put(crm.CorosyncFile, "totem {\n\ttoken: 3000\n\tkey: S3CRET-corosync\n\t# S3CRET-remark\n}\n")
	quoted := "found S3CRET-fence, https://h/S3CRET-hook, ship S3CRET-settings 0001, S3CRET-option, get S3CRET-old 0001, " +
		"S3CRET-jwt, S3CRET-conninfo two, S3CRET-ldap two, S3CRET-radius2 and S3CRET-corosync here"
	now := time.Now()
	n.put("/pg/log/postgresql-2027-01-04_000000.log", serverLine(now, "LOG:  "+quoted)+
		serverLine(now, "STATEMENT:  alter role app\n\tpassword\n\t'S3CRET-sql'")+serverLine(now, "LOG:  ready"))
	n.put("/var/log/pacemaker/pacemaker.log", now.Format(time.StampMilli)+" n1 "+quoted+"\n")
	n.put("/usr/bin/journalctl", "#!/bin/sh\necho "+now.Format(time.RFC3339)+" n1 "+quoted)
	n.put("/agent/db.journal", `{"time":"`+now.Format(time.RFC3339)+`","action":"start","text":"`+quoted+"\"}\n")
	n.run = func(_ context.Context, p cli.Process) cli.ExitCode {
		if p.Args[0] == "history" {
			fmt.Fprintln(p.Stderr, quoted)
		} else {
			fmt.Fprintf(p.Stdout, "[%q]\n", quoted)
		}
		return cli.ExitUnknown
	}

	_, files := n.report("--with-user-data")
	assert.NotContains(t, n.Out.String(), "S3CRET")
	for name, text := range files {
		assert.NotContains(t, text, "S3CRET", name)
	}
	for name, texts := range map[string][]string{
		"cib.xml":         {"192.0.2.7", "work_mem=8MB", `transition-key="4:1"`},
		"postgresql.conf": {"/pg/conf.d/a.conf:1: shared_buffers = '1GB'\n", "auto.conf:1: primary_conninfo = '********'"},
		"pg_hba.conf":     {"pg_hba.conf:2: host all all all radius"},
		"corosync.conf":   {"token: 3000"},
		"index.txt":       {"missing.conf", "history.txt: exit code 3: found", "may quote user data"},
		"status.txt":      {" here"}, "logs/agent.journal": {" here"},
		"logs/postgresql.log": {" here\n", "LOG:  ready"}, "logs/pacemaker.log": {" here"}, "logs/journal.log": {" here"},
	} {
		for _, text := range texts {
			assert.Contains(t, files[name], text, name)
		}
	}
}

func TestPasswordsOfThePasswordFileAreLearned(t *testing.T) {
	var c collector
	c.addConfiguration(commandtest.HealthyCluster(t), serverFiles{passwords: `*:*:*:rep:S3\:CRET` + "\n"}, file{}, file{})
	assert.Equal(t, "found ********", c.filter.Hide("found S3:CRET"))
}

func TestItWorksWithoutACluster(t *testing.T) {
	n := newNode(t, "", "")
	n.put("/var/log/corosync/corosync.log", time.Now().Format(time.Stamp)+" [QUORUM] Members\n")
	n.put("/var/log/syslog", time.Now().Format(time.Stamp)+" n1 sbd[4]: lost\n"+
		time.Now().Format(time.Stamp)+" n1 sshd[5]: for pacemaker: no\n")
	n.Tool("cibadmin", "exit 102")
	v, files := n.report()
	assert.Contains(t, files["logs/corosync.log"], "Members")
	assert.Regexp(t, `^[^\n]*sbd\[4\]: lost\n$`, files["logs/syslog.log"])
	assert.Contains(t, files["check.txt"], "check --verbose")
	assert.Contains(t, files["index.txt"], "pgsqlms status: exit code 1")
	for _, what := range []string{"cib.xml", "PostgreSQL's settings and log", "logs/pacemaker.log"} {
		assert.Contains(t, fmt.Sprint(v.Missing), "{"+what+" ")
	}

	n.put(crm.CIBFile, `<cib><configuration/></cib>`)
	v, files = n.report()
	assert.Contains(t, files["cib.xml"], "<configuration/>")
	assert.Contains(t, fmt.Sprint(v.Missing), "the live CIB")
	assert.Contains(t, fmt.Sprint(v.Missing), "has no resource")
}

func TestPostgreSQLsFilesAreNotReadAsRoot(t *testing.T) {
	if os.Geteuid() != 0 {
		t.Skip("needs root")
	}
	n := newNode(t, "", "")
	for _, path := range []string{"/pg/conf.d/roots.conf", "/pg/log/postgresql-1-2-3_4.log"} {
		n.put(path, "work_mem = only_for_root\n")
		require.NoError(t, os.Chmod(n.root+path, 0o600))
	}
	require.NoError(t, syscall.Mkfifo(n.root+"/pg/log/postgresql-1-2-3_5.log", 0o666))
	v, files := n.report()
	assert.NotContains(t, fmt.Sprint(files), "only_for_root")
	for _, why := range []string{"roots.conf: permission denied", "4.log: permission denied", "a named pipe"} {
		assert.Contains(t, fmt.Sprint(v.Missing), why)
	}
}

func TestTheSizeLimitIsKept(t *testing.T) {
	n := newNode(t, "", "")
	at := time.Now().Add(-time.Hour).Truncate(time.Second)
	var log strings.Builder
	for second := -1500; second < 1500; second++ {
		log.WriteString(serverLine(at.Add(time.Duration(second)*time.Second), fmt.Sprintf("<%d> ", second)+
			rand.Text()+rand.Text()+rand.Text()+strings.Repeat(" x", 100)))
	}
	n.put("/pg/log/postgresql-1-2-3_4.log", log.String())
	n.put("/var/log/pacemaker/pacemaker.log", log.String())
	n.put("/pg/pg_hba.conf", strings.Repeat("local all all peer\n", 5000))
	v, files := n.report("--with-user-data", "--max-size", "256kB", "--at", at.Format(time.RFC3339))
	total := 0
	for _, text := range files {
		total += len(text) + 1024
	}
	assert.InDelta(t, 224<<10, total, 32<<10)
	for _, f := range v.Files {
		cut := f.Name == "pg_hba.conf" || strings.HasPrefix(f.Name, "logs/p")
		assert.Equal(t, cut, f.Cut, f.Name)
		assert.Equal(t, cut, regexp.MustCompile(f.Name+" +cut to ").MatchString(files["index.txt"]), f.Name)
	}
	assert.Regexp(t, `(?s)<-50> .*<0> .*<50> `, files["logs/postgresql.log"])
}

func TestOnlyItsOwnerCanReadTheArchive(t *testing.T) {
	defer syscall.Umask(syscall.Umask(0))
	n := newNode(t, "", "")
	t.Chdir(t.TempDir())
	_, err := n.call(t.Context())
	require.NoError(t, err)
	names, _ := filepath.Glob("pgsqlms-report-n1-*.tar.gz")
	require.Len(t, names, 1)
	info, err := os.Stat(names[0])
	require.NoError(t, err)
	assert.Equal(t, os.FileMode(0o600), info.Mode())
}

// The name is checked at the beginning, and may be taken while the logs are read.
func TestNoFileIsOverwritten(t *testing.T) {
	n := newNode(t, "", "")
	n.put("/precious", "data")
	n.run = func(context.Context, cli.Process) cli.ExitCode {
		_ = os.Symlink(n.root+"/precious", n.root+"/r.tar.gz")
		return cli.ExitWell
	}
	_, err := n.call(t.Context(), "--file", n.root+"/r.tar.gz")
	text, _ := os.ReadFile(n.root + "/r.tar.gz")
	assert.Equal(t, "data", string(text))
	assert.ErrorIs(t, err, os.ErrExist)
}

func TestAnInterruptionLeavesNoFile(t *testing.T) {
	n, path := newNode(t, "", ""), t.TempDir()+"/r.tar.gz"
	ctx, cancel := context.WithCancel(t.Context())
	n.run = func(context.Context, cli.Process) cli.ExitCode { cancel(); return cli.ExitUnknown }
	_, err := n.call(ctx, "--file", path)
	assert.ErrorIs(t, err, cli.ErrInterrupted)
	assert.Error(t, create(ctx, path, []byte("a")))
	assert.NoFileExists(t, path)
}

func TestBadInputIsRefused(t *testing.T) {
	n, dir := newNode(t, "", ""), t.TempDir()
	require.NoError(t, os.Symlink(dir+"/nowhere", n.root+"/link"))
	t.Chdir(dir)
	for _, arg := range []string{
		"--at=", "--at=yesterday", "--at=25:00", "--at=2020-02-30 03:12", "--at=2999-01-01 00:00", "--at=2020-01-04",
		"--at=2020-01-04 03:12 XYZ", "--span=0", "--span=-1h", "--span=9999h", "--max-size=20", "--max-size=1TB",
		"--max-size=much", "--file=", "--file=-", "--file=" + dir, "--file=new/", "--file=no/such/directory",
		"--file=" + n.root + "/link",
	} {
		code, err := n.call(t.Context(), arg)
		assert.True(t, code == cli.ExitUsage && cli.IsUsage(err), "%s: %v", arg, err)
	}
	n.Call.Resource = "other"
	code, _ := n.call(t.Context())
	assert.Equal(t, cli.ExitUsage, code)
	written, err := os.ReadDir(dir)
	require.NoError(t, err)
	assert.Empty(t, written)
}

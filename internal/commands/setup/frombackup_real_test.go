//go:build realpg

package setup

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/commands/setup/local"
	"pgsqlms/internal/pg/datadir"
	"pgsqlms/metadata"
)

// fakePgBackRest restores the directory backup beside it, and edits the configuration as the tools do.
const fakePgBackRest = `#!/bin/sh
backup=${0%/*}/backup
for a; do case "$a" in --pg1-path=*) t=${a#--pg1-path=};; esac; done
if [ "$a" = info ]; then
  [ -e "$backup" ] && echo '[{"backup":[{}]}]' || echo '[{"backup":[],"status":{"message":"no valid backups"}}]'
  exit
fi
cp -a "$backup/." "$t" && touch "$t/recovery.signal" && echo 'archive_command = false' >>"$t/postgresql.auto.conf"`

// joinFromBackup returns a running primary with a repository that has no backup, and a node that has asked it.
func joinFromBackup(t *testing.T) (primary, n *instance) {
	primary, n = newInstance(t), newInstance(t)
	tool := primary.Root + "/pgbackrest"
	require.NoError(t, os.WriteFile(tool, []byte(fakePgBackRest), 0o755))
	primary.append(texts{
		local.ConfigName:  "restore_command = '" + tool + " --stanza=main archive-get %f %p'\ninclude_dir 'conf.d'",
		"conf.d/old.conf": "work_mem = 11MB",
	})
	primary.Ctl("start")
	n.o.FromBackup, n.Layout.Major = true, here.Major
	primary.askAs(&n.joinPlanner)
	return primary, n
}

// restoreBackup runs the step that fills the data directory, as if the primary's were at the same path.
func (i *instance) restoreBackup(primary *instance) error {
	require.NoError(i.t, i.chooseBackup(i.t.Context()))
	require.False(i.t, i.Refused())
	moved := strings.NewReplacer(primary.Layout.DataDir, i.Layout.DataDir).Replace
	files := texts{}
	for path, text := range i.source.config.files {
		files[moved(path)] = text
	}
	i.source.config.files, i.source.directories = files, []string{moved(i.source.directories[0])}
	i.addBaseBackup()
	return i.Steps[0].Do(i.t.Context(), nil)
}

func TestRealAJoinFromABackupHasTodaysConfiguration(t *testing.T) {
	primary, n := joinFromBackup(t)
	require.NoError(t, n.chooseBackup(t.Context()))
	require.True(t, n.Refused())
	assert.Contains(t, n.Checks[0].Found, "no valid backups")

	require.NoError(t, here.Tool("pg_basebackup", "-h", primary.Root, "-c", "fast", "-D", primary.Root+"/backup"))
	require.NoError(t, os.Remove(primary.Layout.DataDir+"/conf.d/old.conf"))
	primary.append(texts{"conf.d/new.conf": "enable_sort = off", local.HBAName: "# today"})
	primary.SQL("postgres", "select pg_reload_conf()")
	primary.askAs(&n.joinPlanner)
	require.NoError(t, n.restoreBackup(primary))

	found, err := n.DB.Settings(t.Context(), "work_mem", "enable_sort", "archive_command")
	require.NoError(t, err)
	assert.Equal(t, map[string]string{"work_mem": "4096", "enable_sort": "off", "archive_command": ""}, found)
	rules, err := n.Disk().Read(filepath.Join(n.Layout.DataDir, local.HBAName))
	require.NoError(t, err)
	assert.Contains(t, rules, "# today")
	assert.FileExists(t, filepath.Join(n.Layout.DataDir, datadir.StandbySignalFile))
	assert.NoFileExists(t, n.Layout.DataDir+"/recovery.signal")

	// What the admission measures: the label, or without it pg_control.
	now, err := n.reportOf(t.Context(), primary.Root)
	require.NoError(t, err)
	for range 2 {
		start, err := n.DB.ReplayStart(t.Context())
		require.NoError(t, err)
		assert.Less(t, uint64(now.End.LSN-start), uint64(64<<20))
		assert.NotZero(t, start)
		_ = os.Remove(n.Layout.DataDir + "/backup_label")
	}
}

func TestRealAJoinTakesNoBackupOfAnotherDatabase(t *testing.T) {
	primary, n := joinFromBackup(t)
	require.NoError(t, here.Tool("initdb", "--no-sync", "-D", primary.Root+"/backup"))
	require.ErrorContains(t, n.restoreBackup(primary), "has the system identifier")
	n.holds(NoData)
}

func TestRealAJoinKeepsItsDataIfTheBackupIsGone(t *testing.T) {
	primary, n := joinFromBackup(t)
	require.NoError(t, os.Mkdir(primary.Root+"/backup", 0o755))
	require.NoError(t, n.chooseBackup(t.Context()))
	n.addBaseBackup()
	require.NoError(t, os.Remove(primary.Root+"/backup"))
	require.ErrorContains(t, n.Steps[0].Do(t.Context(), nil), "no backup to restore")
	n.holds(UnusedData)
}

func TestRealAJoinIsLimitedByTheResourceOrTheFlag(t *testing.T) {
	primary := newInstance(t)
	primary.append(texts{local.ConfigName: "log_replication_commands = on"})
	primary.Ctl("start")
	for want, flag := range map[string]*uint64{"MAX_RATE 1048576": nil, "MAX_RATE 524288": new(uint64(512 << 20))} {
		n := newInstance(t)
		n.Primitive.Params, n.o.MaxRate = map[string]string{metadata.CloneMaxRate: "1GB"}, flag
		primary.askAs(&n.joinPlanner)
		n.addBaseBackup()
		require.NoError(t, n.Steps[0].Do(t.Context(), nil))
		log, err := os.ReadFile(primary.Root + "/log")
		require.NoError(t, err)
		assert.Contains(t, string(log), want)
	}
}

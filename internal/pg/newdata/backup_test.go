package newdata

import (
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// The backup repository is derived from the restore_command that reads its archive.
func TestBackupOf(t *testing.T) {
	const (
		restores = " --pg1-path=/new --type=standby --delta --log-level-console=detail restore"
		ssh      = "Barman: ssh -tt -o BatchMode=yes "
		recovers = " recover --get-wal --remote-ssh-command 'ssh postgres@n1' main latest /new"
		plain    = ssh + "barman@backup barman" + recovers
		withPort = ssh + "-p 2222 barman@backup barman" + recovers
	)
	for restore, want := range map[string]string{
		`pgbackrest --stanza=main archive-get %f "%p"`: "pgBackRest: " +
			"pgbackrest --stanza=main" + restores,
		`/opt/pgbackrest --repo=2 --stanza 'my db' archive-get --archive-async %f %p`: "pgBackRest: " +
			"/opt/pgbackrest --repo=2 --stanza=my db" + restores,
		`pgbackrest --no-config --stanza main --repo1-storage-verify-tls archive-get %f %p`: "pgBackRest: " +
			"pgbackrest --no-config --stanza=main --repo1-storage-verify-tls" + restores,
		`pgbackrest --cmd-ssh=/opt/ssh archive-get --no-repo1-storage-verify-tls %f %p`: "pgBackRest: " +
			"pgbackrest --cmd-ssh=/opt/ssh --no-repo1-storage-verify-tls" + restores,
		`barman-wal-restore backup main %f %p`:                                               plain,
		`barman-wal-restore -p 4 backup main %f %p`:                                          plain,
		`barman-wal-restore -Pzp4 -s 5 --spool-dir /tmp/x backup main %f %p --parallel 2 -j`: plain,
		`barman-wal-restore --keep-compression --partial --sleep=1 -- backup main %f %p`:     plain,
		`barman-wal-restore -P -U barman --port 2222 backup main %f %p -p 4`:                 withPort,
		`barman-wal-restore --port=2222 backup main %f %p`:                                   withPort,
		`barman-wal-restore backup --por 2222 main %f %p`:                                    withPort,
		`barman-wal-restore -c '/etc/my barman.conf' backup main %f %p`: ssh +
			"barman@backup barman --config '/etc/my barman.conf'" + recovers,
		`barman-wal-restore --config=~/barman.conf backup main %f %p`: ssh +
			"barman@backup barman --config ~/barman.conf" + recovers,
		`barman-wal-restore -Ub backup main %f %p`: ssh +
			"b@backup barman" + recovers,
		`barman-wal-restore -PU b backup main %f %p`: ssh +
			"b@backup barman" + recovers,
		`barman-wal-restore --user=b backup "it's" %f %p`: ssh + "b@backup barman" +
			strings.Replace(recovers, "main", `'it'\''s'`, 1),

		`/usr/bin/barman-wal-restore -U b -P backup ma'"'"in %f %p`: ``,
		`barman-wal-restore --par 4 backup main %f %p`:              ``,
		`barman-wal-restore --new=1 backup main %f %p`:              ``,
		`barman-wal-restore -Px backup main %f %p`:                  ``,
		`barman-wal-restore backup main %f %p --port`:               ``,
		`barman-wal-restore backup %f %p`:                           ``,
		`cp /archive/%f %p`:                                         ``,
		`test -e /x && pgbackrest archive-get %f %p`:                ``,
		``: ``,
	} {
		b, err := BackupOf(restore)
		if want == "" {
			require.ErrorIs(t, err, ErrNoBackup, restore)
			continue
		}
		require.NoError(t, err, restore)
		args := b.tool.restoreArgs(restoreTarget{dir: "/new", user: "postgres", node: "n1"})
		assert.Equal(t, want, b.Tool+": "+b.program+" "+strings.Join(args, " "), restore)
	}
}

// backupBy returns a repository whose tool is a script.
func backupBy(t *testing.T, tool backupTool, script string) Backup {
	syscall.ForkLock.RLock() // a process that is forked meanwhile would keep the script open for writing
	defer syscall.ForkLock.RUnlock()
	b := Backup{Tool: "the tool", program: filepath.Join(t.TempDir(), "tool"), tool: tool}
	require.NoError(t, os.WriteFile(b.program, []byte("#!/bin/sh\n"+script+"\n"), 0o700))
	return b
}

func TestARestoreEndsWithItsDataOnDisk(t *testing.T) {
	d, b := newRejoinDir(t).data, backupBy(t, pgBackRest{}, "true")
	require.NoError(t, d.Restore(t.Context(), b, "n1", time.Minute))
	d.disk.sync = func(string) error { return syscall.EIO }
	require.ErrorIs(t, d.Restore(t.Context(), b, "n1", time.Minute), syscall.EIO)
}

func TestAnEarlierWriteErrorDoesNotFailARestore(t *testing.T) {
	d, b := newUnflushed(t), backupBy(t, pgBackRest{}, "true")
	var reported atomic.Bool
	d.disk.syncFileSystem = func(*os.File) error {
		if reported.Swap(true) {
			return nil
		}
		return syscall.EIO
	}
	require.NoError(t, d.Restore(t.Context(), b, "n1", time.Minute))
	d.disk.syncFileSystem = func(*os.File) error { return syscall.EIO }
	require.ErrorIs(t, d.Restore(t.Context(), b, "n1", time.Minute), syscall.EIO)
}

func TestABackupOfAnotherSystemIsNotFound(t *testing.T) {
	const (
		ours, other = "7300000000000000001", "7300000000000000002"
		systems     = `[{"db":[{"id":1,"repo-key":1,"system-id":` + other + `},{"id":2,"repo-key":1,"system-id":` +
			ours + `},{"id":1,"repo-key":2,"system-id":` + ours + `}],"backup":[`
		first, upgraded = `{"database":{"id":1,"repo-key":1}}`, `{"database":{"id":2,"repo-key":1}}`
		elsewhere       = `{"database":{"id":1,"repo-key":2}}`
	)
	d, main := newRejoinDir(t).data, barman{server: "main"}
	for _, c := range []struct {
		tool    backupTool
		says    string
		foreign bool
	}{
		{pgBackRest{}, systems + first + "]}]", true},
		{pgBackRest{}, systems + first + "," + upgraded + "]}]", false},
		{pgBackRest{}, systems + first + "," + elsewhere + "]}]", true},
		{pgBackRest{}, systems + elsewhere + "]}]", false},
		{pgBackRest{}, `[{"backup":[{}]}]`, false},
		{main, `{"_WARNING":["w"],"main":{"system_id":"` + other + `"}}`, true},
		{main, `{"main":{"system_id":"` + ours + `"}}`, false},
		{main, `{"main":{"status":"DONE"}}`, false},
		{main, "Welcome", false},
	} {
		b := backupBy(t, c.tool, "echo '"+c.says+"'")
		b.System = ours
		if err := d.FindBackup(t.Context(), b); c.foreign {
			require.ErrorContains(t, err, "system identifier "+other, c.says)
		} else {
			require.NoError(t, err, c.says)
		}
	}
}

func TestBarmansBackupIsNotTakenUncompared(t *testing.T) {
	b := backupBy(t, barman{server: "main"}, `case "$*" in *json*) echo 'Connection closed' >&2; exit 255;; esac`)
	require.ErrorContains(t, newRejoinDir(t).data.FindBackup(t.Context(), b), "Connection closed")
}

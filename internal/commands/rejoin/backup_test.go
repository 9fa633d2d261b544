package rejoin

import (
	"context"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/commands/shared/procedure"
)

// restored ends the script of a backup program whose target is $t.
const restored = `
[ -e "$d/fails-late" ] && { echo changed >> "$t/base/1/1"; exit 1; }
[ -e "$t/base/1/1" ] && touch "$d/delta"
rm -rf "$t/base"; mkdir -p "$t/base/1" "$t/global"; echo 15 > "$t/PG_VERSION"; echo restored > "$t/base/1/2"`

// fakePgBackRest refuses what pgBackRest 2.45 does.
const fakePgBackRest = `for a; do case "$a" in --pg1-path=*) t=${a#--pg1-path=};; esac; done
if [ "$a" = info ]; then
  [ -e "$d/none" ] && echo '[{"backup":[],"status":{"code":2,"message":"no valid backups"}}]' || echo '[{"backup":[{}],"status":{"code":0,"message":"ok"}}]'
  exit
fi
echo "P00   INFO: restore command begin 2.45: $*"
[ -e "$t/postmaster.pid" ] && { echo "ERROR: [038]: unable to restore while PostgreSQL is running"; exit 38; }
[ -e "$d/none" ] && { echo "ERROR: [075]: no backup set found to restore"; exit 75; }
[ ! -e "$t/PG_VERSION" ] && [ -n "$(ls "$t")" ] && { echo "ERROR: [040]: unable to restore to path because it contains files"; exit 40; }` + restored

// fakeBarman is ssh, with a Barman of the version $v at the far end.
const fakeBarman = `for a; do :; done; t=${a##* }
case "$a" in *--version) printf '%s.0\n\nBarman by EnterpriseDB (www.enterprisedb.com)\n' $v; exit;; esac
[ -e "$d/none" ] && { echo "ERROR: Unknown backup 'latest' for server 'main'" >&2; exit 1; }
case "$v $a" in
*show-backup*) exit 0;;
"3.4 "*--delta-restore*|"3.15 "*--delta-restore*) echo "unrecognized arguments"; exit 2;;
"3.4 "*|*--delta-restore*) ;;
*) [ -n "$(ls "$t")" ] && { echo "ERROR: the destination folder is not empty"; exit 1; };;
esac` + restored

// fromBackup prepares `rejoin --clone --from-backup --discard-old` on a node that was fenced. An empty Barman version
// means pgBackRest.
func fromBackup(t *testing.T, barman string) *rejoinFixture {
	t.Helper()
	w := newRejoinFixture(t)
	w.Write("data/postmaster.pid", "2147483646\n"+w.data+"\n")
	w.Tool("pgbackrest", fakePgBackRest)
	w.r.found.Restore = filepath.Join(w.Dir, "pgbackrest") + " --stanza=main archive-get %f %p"
	if barman != "" {
		w.Tool("ssh", "v="+barman+"\n"+fakeBarman)
		w.r.found.Restore = "barman-wal-restore backup main %f %p"
		t.Setenv("PATH", w.Dir+":"+os.Getenv("PATH"))
	}
	w.r.plan = planRejoin(w.r.found, rejoinOptions{clone: true, fromBackup: true, discard: true})
	require.False(t, w.r.plan.Refused)
	return w
}

// runUntilCleanup runs the rejoin up to the point where Pacemaker would start the instance.
func (w *rejoinFixture) runUntilCleanup() {
	w.T.Helper()
	ctx, cancel := context.WithCancel(w.T.Context())
	defer cancel()
	w.WhenFileExists("cleaned", cancel)
	_, err := w.r.execute(ctx, nil)
	require.NoError(w.T, err)
}

var backupCases = map[string]struct {
	barman  string
	damaged bool // PG_VERSION is gone
	noRoom  bool // for a restore beside the old data, after a rewind that has failed
	delta   bool
}{
	"pgBackRest":          {delta: true},
	"pgBackRest, damaged": {damaged: true},
	"pgBackRest, no room": {noRoom: true},
	"Barman 3.4":          {barman: "3.4", delta: true},
	"Barman 3.15":         {barman: "3.15"},
	"Barman 3.17":         {barman: "3.17", delta: true},
	"Barman 4.0":          {barman: "4.0", delta: true},
}

// eachBackup runs a test for each program, and each state of the old data.
func eachBackup(t *testing.T, test func(w *rejoinFixture, delta bool)) {
	for name, c := range backupCases {
		t.Run(name, func(t *testing.T) {
			w := fromBackup(t, c.barman)
			if c.damaged {
				require.NoError(t, os.Remove(filepath.Join(w.data, "PG_VERSION")))
			}
			if c.noRoom {
				w.r.plan.DeltaRestore, w.r.plan.NoRoom = false, true
			}
			test(w, c.delta)
		})
	}
}

func TestRejoinRestoresOverOldData(t *testing.T) {
	eachBackup(t, func(w *rejoinFixture, delta bool) {
		w.runUntilCleanup()
		require.True(w.T, w.r.result.Placed, w.out.String())
		assert.FileExists(w.T, filepath.Join(w.data, "base/1/2"))
		assert.FileExists(w.T, filepath.Join(w.data, "conf.d/mine.conf"))
		_, err := os.Stat(filepath.Join(w.Dir, "delta"))
		assert.Equal(w.T, delta, err == nil, "only what differs is fetched")
	})
}

func TestRejoinKeepsOldDataWithoutABackup(t *testing.T) {
	eachBackup(t, func(w *rejoinFixture, _ bool) {
		w.Write("none", "")
		w.runUntilCleanup()
		require.Equal(w.T, procedure.OutcomeFailed, w.r.result.Outcome)
		assert.Regexp(w.T, "exit code 75: ERROR: .075.: no backup set found|no valid backups|Unknown backup",
			w.r.result.Reason)
		assert.FileExists(w.T, filepath.Join(w.data, "base/1/1"))
		if _, err := os.Stat(filepath.Join(w.data, "PG_VERSION")); err == nil {
			// nothing keeps whole data from being started
			w.requireDataUnchanged()
		}
	})
}

func TestRejoinPutsNoHalfRestoredDataBack(t *testing.T) {
	w := fromBackup(t, "")
	w.Write("fails-late", "")
	w.runUntilCleanup()
	require.Equal(t, procedure.OutcomeFailed, w.r.result.Outcome)
	require.NotEmpty(t, w.r.result.HalfDone)
	require.NoDirExists(t, w.data)
}

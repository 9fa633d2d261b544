package rejoin

import (
	"context"
	"encoding/binary"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"pgsqlms/internal/commands/rejoin/assess"
	"pgsqlms/internal/commands/shared/commandtest"
	"pgsqlms/internal/commands/shared/procedure"
	"pgsqlms/internal/commands/shared/rolechanges"
	"pgsqlms/internal/commands/shared/survey"
	"pgsqlms/internal/pg/datadir"
	"pgsqlms/internal/pg/newdata"
	"pgsqlms/internal/pg/query"
	"pgsqlms/internal/pg/remote"
)

const (
	// forkSegment has the fork of divergedFacts, with segments of 1 MB.
	forkSegment = "000000020000000000000017"

	// rewindBegins does what pg_rewind does first: the data get the primary's own files, and lose the diverged WAL.
	rewindBegins = `echo "pg_rewind: need to copy 1 MB" >&2; cd "$d/data"; rm -r conf.d pg_wal/0*; echo theirs | tee pg_hba.conf > theirs.conf
`
	rewindLosesPrimary = `echo "pg_rewind: error: server closed the connection unexpectedly" >&2; exit 1`
)

// newInPlaceFixture returns a crashed, diverged node that is repaired with --in-place, and streams afterwards.
func newInPlaceFixture(t *testing.T) *rejoinFixture {
	t.Helper()
	w := newNoCopyFixture(t)
	require.NoError(t, os.Mkdir(filepath.Join(w.data, "pg_wal"), 0o700))
	for _, number := range []uint64{0x16, 0x17} {
		segment := make([]byte, 1<<20)
		binary.NativeEndian.PutUint64(segment[8:], number<<20)
		w.Write(fmt.Sprintf("data/pg_wal/0000000200000000%08X", number), string(segment))
	}
	w.Write("data/pg_wal/00000002.history", "")
	w.setRewindScript(rewindBegins + `echo "pg_rewind: Done!"`)
	w.Tool("pg_basebackup", `for a; do case "$a" in --pgdata=*) t=${a#--pgdata=};; --waldir=*) l=${a#--waldir=};; esac; done
mkdir -p "$t/global" "$t/pg_tblspc" "$l"; ln -s "$l" "$t/pg_wal"; touch "$l/new"; cd "$t"
echo 15 > PG_VERSION; head -c 8192 /dev/zero > global/pg_control; echo theirs | tee pg_hba.conf > theirs.conf`)
	w.r.found.Disk.State = datadir.StateInProduction
	w.r.askSelf = func(context.Context) (query.Report, error) {
		return commandtest.StandbyAt(commandtest.At(3, 0x1742340)).Report, nil
	}
	w.r.askPrimary = func(context.Context, assess.Facts) survey.Answer {
		return commandtest.PrimaryAt(commandtest.At(3, 0x1742340), commandtest.StreamingAt("n1", 0x1742340))
	}
	return w
}

// rejoinWith plans by what is on disk, runs the rejoin, and returns its output in one line.
func (w *rejoinFixture) rejoinWith(o rejoinOptions) string {
	w.T.Helper()
	state, err := assess.Queries{Instance: w.r.found.Instance}.DataDirState(w.T.Context())
	require.NoError(w.T, err)
	state.Free, state.FreeInside = 20*commandtest.Gigabyte, 20*commandtest.Gigabyte
	w.r.found.DataDirState, w.r.ready = state, false
	w.r.plan, w.r.result = planRejoin(w.r.found, o), rejoinResult{}
	require.False(w.T, w.r.plan.Refused, "%v", w.r.plan.Checks)
	w.out.Reset()
	_, err = w.r.execute(w.T.Context(), nil)
	require.NoError(w.T, err)
	w.requireBanRemoved()
	return strings.Join(strings.Fields(w.out.String()), " ")
}

// requireRepairedInPlace asserts that the data have this node's own files, and that only the diverged WAL is left
// beside them.
func (w *rejoinFixture) requireRepairedInPlace() {
	w.T.Helper()
	require.Equal(w.T, procedure.OutcomeDone, w.r.result.Outcome, w.out.String())
	for file, want := range map[string]bool{
		"standby.signal": true, "conf.d/mine.conf": true, "theirs.conf": false, "pgsqlms-clone": false,
	} {
		_, err := os.Lstat(filepath.Join(w.data, file))
		require.Equal(w.T, want, err == nil, file)
	}
	text, err := os.ReadFile(filepath.Join(w.data, "pg_hba.conf"))
	require.NoError(w.T, err)
	require.Equal(w.T, "15\n", string(text))
	beside, err := filepath.Glob(w.data + "?*/*/*")
	require.NoError(w.T, err)
	kept := w.r.result.KeptWAL + "/pg_wal/"
	require.Equal(w.T, []string{kept + "00000002.history", kept + forkSegment}, beside)
	require.NoDirExists(w.T, w.data+datadir.RejoinSuffix)
}

func TestRejoinRewindsInPlace(t *testing.T) {
	w := newInPlaceFixture(t)
	said := w.rejoinWith(rejoinOptions{inPlace: true})
	w.requireRepairedInPlace()
	require.Contains(t, said, "n1 streams from n3")
	require.Contains(t, said, "the WAL that only this node had is kept in")
	require.Equal(t, assess.ByRewind, w.r.result.Used)
	require.Contains(t, w.Calls(), "postgres --single -D "+w.data+" -c wal_keep_size=")
	require.NotContains(t, w.Calls(), "pg_basebackup")
	require.FileExists(t, filepath.Join(w.data, "base/1/1"))
}

// The crash recovery does not wait for a requested checkpoint, but for a spread one. pg_rewind waits for both.
func TestRejoinInPlaceRecoversDuringARequestedCheckpoint(t *testing.T) {
	for _, requested := range []bool{true, false} {
		w := newInPlaceFixture(t)
		w.r.checkpoint = requested
		var times int
		var before string // the calls until the checkpoint is complete
		w.r.askRewind = func(context.Context) (remote.RewindSource, error) {
			source := w.r.found.UpstreamSQL
			if times++; times <= 3 {
				source.Checkpoint, before = 2, w.Calls()
			}
			return source, nil
		}
		said := w.rejoinWith(rejoinOptions{inPlace: true})
		w.requireRepairedInPlace()
		require.Equal(t, requested, strings.Contains(before, "postgres --single"))
		require.NotContains(t, before, "pg_rewind")
		require.Equal(t, 1, strings.Count(said, "waits for n3's first checkpoint"))
	}
}

func TestRejoinClonesInPlaceIfTheRewindFails(t *testing.T) {
	for name, script := range map[string]string{"before a change": "exit 1", "in the middle": rewindBegins + "exit 1"} {
		t.Run(name, func(t *testing.T) {
			w := newInPlaceFixture(t)
			w.setRewindScript(script)
			require.Contains(t, w.rejoinWith(rejoinOptions{inPlace: true}), "pg_rewind cannot")
			w.requireRepairedInPlace()
			require.Equal(t, assess.ByClone, w.r.result.Used)
			require.NoFileExists(t, filepath.Join(w.data, "base/1/1"))
			require.FileExists(t, filepath.Join(w.data, "pg_wal/new"))
		})
	}
}

func TestRejoinInPlaceLeavesAllAsItWas(t *testing.T) {
	for name, change := range map[string]func(*rejoinFixture){
		"pg_rewind cannot connect": func(w *rejoinFixture) { w.setRewindScript(rewindLosesPrimary) },
		"the primary misses one answer": func(w *rejoinFixture) {
			ask := w.r.askSource
			w.r.askSource = func(context.Context) (remote.Source, error) {
				w.r.askSource = ask
				return remote.Source{}, commandtest.ErrSlow
			}
		},
		"the primary would give no copy": func(w *rejoinFixture) {
			w.setRewindScript("exit 1")
			w.r.tryBackup = func(context.Context) error { return commandtest.ErrSlow }
		},
	} {
		t.Run(name, func(t *testing.T) {
			w := newInPlaceFixture(t)
			change(w)
			require.Contains(t, w.rejoinWith(rejoinOptions{inPlace: true}), "the data of n1 is unchanged")
			w.requireDataUnchanged()
			require.FileExists(t, filepath.Join(w.data, "pg_wal", forkSegment))
			require.FileExists(t, filepath.Join(w.data, "conf.d/mine.conf"))
		})
	}
}

// Whatever its flags, the next rejoin finishes half-changed data with what the first one has saved.
func TestRejoinInPlaceIsFinishedByTheNext(t *testing.T) {
	for _, next := range []rejoinOptions{{}, {discard: true}} {
		w := newInPlaceFixture(t)
		w.setRewindScript(rewindBegins + rewindLosesPrimary)
		said := w.rejoinWith(rejoinOptions{inPlace: true})
		require.Equal(t, procedure.OutcomeFailed, w.r.result.Outcome)
		require.Contains(t, said, "PostgreSQL is not started on n1 until it is done")
		require.Contains(t, said, "pgsqlms rejoin, on n1")
		require.NotContains(t, said, "is unchanged")
		require.DirExists(t, w.data+datadir.RejoinSuffix)
		require.NoFileExists(t, filepath.Join(w.data, "global/pg_control"))

		w.rejoinWith(next)
		w.requireRepairedInPlace()
		require.Equal(t, assess.ByClone, w.r.result.Used)
	}
}

// A rejoin that was killed after pg_rewind is finished without a copy.
func TestRejoinInPlacePutsOwnFilesBackAfterAKill(t *testing.T) {
	w := newInPlaceFixture(t)
	lock, err := w.r.found.Instance.LockRejoin()
	require.NoError(t, err)
	killed := lock.InPlace()
	require.NoError(t, killed.Begin(t.Context(), newdata.WALSelection{Diverged: true, From: 0x1742228}, nil))
	require.NoError(t, killed.Rewind(t.Context(), w.r.found.From, stallWait, nil))
	lock.Close()

	w.rejoinWith(rejoinOptions{})
	w.requireRepairedInPlace()
	require.NotContains(t, w.Calls(), "pg_basebackup")
}

// Data that a killed rejoin has moved aside are in their place before archive_command gets their WAL.
func TestRejoinInPlaceMovesDataBackFirst(t *testing.T) {
	w := newInPlaceFixture(t)
	require.NoError(t, os.Mkdir(filepath.Join(w.data, "pg_wal/archive_status"), 0o700))
	w.Write("data/pg_wal/archive_status/000000020000000000000016.ready", "")
	killed, err := w.r.found.Instance.LockRejoin()
	require.NoError(t, err)
	require.NoError(t, killed.Begin(t.Context()))
	require.NoError(t, killed.Take())
	killed.Close()
	w.r.found.Archives = true
	w.r.Call.Stdout = writerFunc(func(text []byte) (int, error) {
		if strings.Contains(string(text), "archive_command gets") {
			require.DirExists(t, w.data)
		}
		return w.out.Write(text)
	})
	require.Contains(t, w.rejoinWith(rejoinOptions{inPlace: true}), "archive_command gets")
	require.FileExists(t, filepath.Join(w.r.result.keptUnarchived, "000000020000000000000016"),
		"which the archive has not taken")
}

func TestThePlanChoosesTheSavedWAL(t *testing.T) {
	inPlace, clone := rejoinOptions{inPlace: true}, rejoinOptions{inPlace: true, clone: true}
	for name, c := range map[string]struct {
		options rejoinOptions
		change  func(*assess.Facts)
		want    newdata.WALSelection
	}{
		"diverged":     {inPlace, func(*assess.Facts) {}, newdata.WALSelection{Diverged: true, From: 0x1742228}},
		"discarded":    {rejoinOptions{inPlace: true, discard: true}, func(*assess.Facts) {}, newdata.WALSelection{}},
		"not diverged": {clone, func(f *assess.Facts) { f.Upstream.Divergence = nil }, newdata.WALSelection{}},
		"not compared": {clone, func(f *assess.Facts) {
			f.Upstream.Divergence, f.Upstream.Compared = nil, false
		}, newdata.WALSelection{Diverged: true}},
		"damaged": {inPlace, func(f *assess.Facts) {
			f.Upstream.Divergence, f.DiskErr = nil, datadir.ErrDamaged
		}, newdata.WALSelection{Diverged: true}},
		"saved already": {inPlace, halfChanged, newdata.WALSelection{}},
	} {
		f := divergedFacts(t)
		f.DataDirState.FreeInside = 20 * commandtest.Gigabyte
		c.change(&f)
		p := planRejoin(f, c.options)
		require.False(t, p.Refused, name)
		require.Equal(t, c.want, p.SavedWAL, name)
	}
}

func TestWhatAPlanInPlaceRefuses(t *testing.T) {
	type state = newdata.DataDirState
	for name, c := range map[string]struct {
		clone  bool
		change func(*state)
		says   string
	}{
		"a vacant tablespace": {false, func(d *state) { d.Vacant = "/space" }, "add --clone"},
		"a new disk":          {true, func(d *state) { d.Vacant = "/space" }, ""},
		"a volume in fstab": {true, func(d *state) {
			d.Vacant, d.VacantMount = "/space/pg", []string{"/space"}
		}, "mount /space;"},
		"a volume that was there": {true, func(d *state) {
			d.Changed, d.LostMounts = true, []string{"/space"}
		}, "rejoin/volumes"},
		"an archive in pg_wal": {false, func(d *state) { d.OtherInWAL = "/wal/archive" }, "move it out of pg_wal"},
		"a shared tablespace":  {false, func(d *state) { d.SharedSpace = "/space" }, "move the rest away"},
		"root's lost+found": {false, func(d *state) {
			d.Unreadable = "/wal/lost+found"
		}, "make postgres its owner"},
		"the same, for a copy": {true, func(d *state) {
			d.Unreadable, d.FreeInside = "/wal/lost+found", commandtest.Gigabyte
		}, ""},
		"another user's parent": {false, func(d *state) {
			d.Writable, d.Closed = false, true
		}, "one that only root can write to"},
		"a nested link": {false, func(d *state) { d.NestedLink = "pg_wal" }, "correct the link"},
		"mounted own files": {false, func(d *state) {
			d.Mounted = []string{d.DataDir + "/log"}
		}, "mount it elsewhere"},
		"mounted data":       {true, func(d *state) { d.Mounted = []string{d.DataDir + "/base"} }, "cannot fill"},
		"no room for a copy": {true, func(d *state) { d.Size, d.FreeInside = 0, 0 }, "free disk space"},
	} {
		f := divergedFacts(t)
		c.change(&f.DataDirState)
		p := planRejoin(f, rejoinOptions{inPlace: true, clone: c.clone})
		require.Equal(t, c.says != "", p.Refused, name)
		require.Contains(t, fmt.Sprintf("%+v", p.Checks), c.says, name)
	}
}

// The automatic repair has judged the first plan only, and a person has confirmed only that.
func TestARiskThatAppearsLaterStopsARejoin(t *testing.T) {
	before := planRejoin(divergedFacts(t), rejoinOptions{inPlace: true})
	now := before
	now.Risk = rolechanges.Risk("most nodes have diverged")
	require.Contains(t, before.changedTo(now), "it may hold acknowledged commits")
	require.Empty(t, now.changedTo(now))
}

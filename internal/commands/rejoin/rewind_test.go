package rejoin

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pgsqlms/internal/commands/rejoin/assess"
	"pgsqlms/internal/commands/shared/cli"
	"pgsqlms/internal/commands/shared/commandtest"
	"pgsqlms/internal/commands/shared/procedure"
	"pgsqlms/internal/pg/datadir"
	"pgsqlms/internal/pg/newdata"
	"pgsqlms/internal/pg/remote"
)

// newNoCopyFixture returns a node whose data were not shut down cleanly, and are rewound in place.
func newNoCopyFixture(t *testing.T) *rejoinFixture {
	t.Helper()
	w := newRejoinFixture(t)
	w.Write("state", "in production")
	w.Tool("pg_controldata", `cat <<END
Database system identifier:           7001
Database cluster state:               $(cat "$d/state")
Latest checkpoint location:           0/1769CD0
Latest checkpoint's TimeLineID:       2
Minimum recovery ending location:     0/0
Min recovery ending loc's timeline:   0
wal_log_hints setting:                on
Bytes per WAL segment:                16777216
Data page checksum version:           0
END`)
	w.Tool("postgres", `case "$1" in
--version) echo "postgres (PostgreSQL) 15.6";;
--single) while [ -e "$d/hang" ]; do touch "$d/hanging"; sleep 0.05; done; printf "shut down" > "$d/state";;
*) echo;;
esac`)
	w.setRewindScript(`echo "pg_rewind: Done!"`)
	w.r.plan, w.r.result = planRejoin(w.r.found, rejoinOptions{discard: true}), rejoinResult{}
	require.True(t, w.r.plan.NoCopy)
	w.r.askRewind = func(context.Context) (remote.RewindSource, error) { return w.r.found.UpstreamSQL, nil }
	return w
}

// setRewindScript sets what pg_rewind does when it is not a dry run.
func (w *rejoinFixture) setRewindScript(script string) {
	w.Tool("pg_rewind", `case "$*" in *--dry-run*) echo "pg_rewind: Done!"; exit;; esac
`+script)
}

// Any interruption before pg_rewind changes something leaves the data in place.
func TestRejoinWithoutACopyLeavesAllAsItWas(t *testing.T) {
	t.Run("after a signal in the crash recovery", func(t *testing.T) {
		w := newNoCopyFixture(t)
		require.NoError(t, os.WriteFile(filepath.Join(w.data, "standby.signal"), nil, 0o600))
		w.Write("hang", "")
		ctx, stop := signal.NotifyContext(t.Context(), syscall.SIGINT)
		defer stop()
		w.WhenFileExists("hanging", func() { _ = syscall.Kill(syscall.Getpid(), syscall.SIGINT) })
		_, err := w.r.execute(ctx, nil)
		require.NoError(t, err)
		require.Equal(t, procedure.OutcomeInterrupted, w.r.result.Outcome)
		require.Contains(t, w.out.String(), "the data of n1 is unchanged")
		w.requireBanRemoved()
		w.requireDataUnchanged()
		require.FileExists(t, filepath.Join(w.data, "standby.signal"))
	})
	t.Run("when pg_rewind cannot connect", func(t *testing.T) {
		w := newNoCopyFixture(t)
		w.r.plan.NoRoom = true
		w.setRewindScript(`echo "pg_rewind: error: could not connect to server: Connection refused" >&2; exit 1`)
		_, err := w.r.execute(t.Context(), nil)
		require.NoError(t, err)
		require.Equal(t, procedure.OutcomeFailed, w.r.result.Outcome)
		require.Contains(t, w.out.String(), "could not connect to server")
		require.NotContains(t, w.Calls(), "pg_basebackup")
		w.requireBanRemoved()
		w.requireDataUnchanged()
	})
	t.Run("when pg_rewind cannot, and the primary is gone", func(t *testing.T) {
		w := newNoCopyFixture(t)
		w.r.plan.NoRoom = true
		asked := 0
		w.r.askSource = func(context.Context) (remote.Source, error) {
			if asked++; asked > 1 { // it was there before the data were taken
				return remote.Source{}, commandtest.ErrSlow
			}
			return w.r.found.Upstream, nil
		}
		w.setRewindScript(`echo "pg_rewind: error: could not find previous WAL record" >&2; exit 1`)
		_, err := w.r.execute(t.Context(), nil)
		require.NoError(t, err)
		require.Contains(t, w.r.result.Reason,
			"could not find previous WAL record; and no new copy takes its place: n3 cannot be asked any more")
		require.NotContains(t, w.Calls(), "pg_basebackup")
		w.requireBanRemoved()
		w.requireDataUnchanged()
	})
	t.Run("when the primary was promoted again", func(t *testing.T) {
		w := newNoCopyFixture(t)
		w.r.askSource = func(context.Context) (remote.Source, error) {
			again := w.r.found.Upstream
			again.End.Timeline++
			return again, nil
		}
		_, err := w.r.execute(t.Context(), nil)
		require.NoError(t, err)
		require.Contains(t, w.out.String(), "n3 writes timeline 4, expected 3: it was promoted again")
		require.NotContains(t, w.Calls(), "--progress")
		w.requireBanRemoved()
		w.requireDataUnchanged()
	})
}

// If pg_rewind fails because of the data, a new copy is made, and the old data are removed last.
func TestRejoinClonesInsteadOfARewindInPlace(t *testing.T) {
	w := newNoCopyFixture(t)
	w.setRewindScript(`echo "pg_rewind: error: could not find previous WAL record" >&2; exit 1`)
	w.Tool("pg_basebackup", `[ -e "$d/data/base/1/1" ] || exit 1
for a; do case "$a" in --pgdata=*) t=${a#--pgdata=};; esac; done; mkdir "$t"; echo 15 > "$t/PG_VERSION"`)
	ctx, cancel := context.WithCancel(t.Context())
	w.WhenFileExists("cleaned", cancel)
	_, err := w.r.execute(ctx, nil)
	require.NoError(t, err)
	require.Equal(t, assess.ByClone, w.r.result.Used, w.out.String())
	require.FileExists(t, filepath.Join(w.data, "conf.d/mine.conf"))
	require.NoFileExists(t, filepath.Join(w.data, "base/1/1"))
	require.NoDirExists(t, w.data+".pgsqlms-rejoin")
}

// Crash recovery uses fsync in the data directory itself, and need not in a copy.
func TestRejoinRecoversInPlaceWithFsync(t *testing.T) {
	for discard, want := range map[bool]string{
		true: "postgres --single -D %s -c", false: "postgres --single -D %s -F -c",
	} {
		w := newNoCopyFixture(t)
		w.setRewindScript("exit 1")
		w.Tool("pg_basebackup", "exit 1")
		w.r.plan = planRejoin(w.r.found, rejoinOptions{discard: discard})
		_, err := w.r.execute(t.Context(), nil)
		require.NoError(t, err)
		dir := w.data
		if !discard {
			dir += ".pgsqlms-rejoin/data"
		}
		require.Contains(t, w.Calls(), fmt.Sprintf(want, dir))
	}
}

// Once pg_rewind has begun, the data never count as intact again. The next rejoin knows of their tablespaces and WAL
// link.
func TestRejoinWithoutACopyHalfDone(t *testing.T) {
	w := newNoCopyFixture(t)
	require.NoError(t, os.MkdirAll(filepath.Join(w.data, "pg_tblspc"), 0o700))
	require.NoError(t, os.Symlink("/space/1", filepath.Join(w.data, "pg_tblspc/16384")))
	require.NoError(t, os.Symlink("/wal/15", filepath.Join(w.data, "pg_wal")))
	w.setRewindScript(`echo "pg_rewind: need to copy 12 MB (total source directory size is 40 MB)" >&2
echo "pg_rewind: error: server closed the connection unexpectedly" >&2; exit 1`)
	_, err := w.r.execute(t.Context(), nil)
	require.NoError(t, err)
	w.requireBanRemoved()
	require.Contains(t, w.out.String(), "the work is half-done in "+w.data+".pgsqlms-rejoin")
	require.NoDirExists(t, w.data)
	p, err := assess.Queries{Instance: w.r.found.Instance}.DataDirState(t.Context())
	require.NoError(t, err)
	require.False(t, p.Exists)
	require.Equal(t, newdata.Elsewhere{WALLink: "/wal/15", Tablespaces: 1}, p.Elsewhere)
	require.Positive(t, p.Left)
	f := w.r.found
	f.DataDirState, f.DiskErr, f.DataErr = p, datadir.ErrDamaged, datadir.ErrDamaged
	require.True(t, planRejoin(f, rejoinOptions{}).Refused)
}

// If a rejoin is killed between moving the data aside and pg_rewind, the next one finds, inspects and restores them.
func TestRejoinMovesDataBack(t *testing.T) {
	w := newNoCopyFixture(t)
	killed, err := w.r.found.Instance.LockRejoin()
	require.NoError(t, err)
	require.NoError(t, killed.Begin(t.Context()))
	require.NoError(t, killed.Take())
	killed.Close()
	require.NoDirExists(t, w.data)

	p, err := assess.Queries{Instance: w.r.found.Instance}.DataDirState(t.Context())
	require.NoError(t, err)
	require.True(t, p.Exists && p.Unfinished)
	require.Equal(t, w.data+".pgsqlms-rejoin/data", p.Aside)
	_, err = w.r.found.Instance.Instance.WithDataDir(p.Aside).RejoinVersion()
	require.NoError(t, err)

	w.r.plan.Way = assess.BySweep
	ctx, cancel := context.WithCancel(t.Context())
	w.WhenFileExists("cleaned", cancel)
	_, err = w.r.execute(ctx, nil)
	require.NoError(t, err)
	w.requireDataUnchanged()
}

// A checkpoint may be under way, and the next one is spread over checkpoint_timeout again; pg_basebackup waits for one
// too.
func TestRejoinWaitsAsLongAsACheckpointTakes(t *testing.T) {
	commandtest.InBubble(t, func(t *testing.T) {
		for timeout, want := range map[time.Duration][2]time.Duration{
			0:                {40 * time.Minute, time.Hour}, // not known
			5 * time.Minute:  {40 * time.Minute, time.Hour},
			20 * time.Minute: {45 * time.Minute, time.Hour},
			24 * time.Hour:   {48*time.Hour + 5*time.Minute, 48*time.Hour + 5*time.Minute},
		} {
			r := rejoiner{Runner: procedure.NewRunner(&cli.Call{})}
			r.found.Upstream.CheckpointTimeout = timeout
			require.Equal(t, want, [2]time.Duration{r.checkpointWait(), r.copyStall()}, timeout)
			r.checkpoint = true
			require.Equal(t, time.Hour, r.copyStall(), "it need not wait")
		}

		w := newNoCopyFixture(t)
		unsettled := w.r.found.UpstreamSQL
		unsettled.Checkpoint = 2
		w.r.askRewind = func(context.Context) (remote.RewindSource, error) { return unsettled, nil }
		w.r.found.Upstream.CheckpointTimeout = time.Hour
		for asked, says := range map[bool]string{
			true: "within 2 h 5 m", false: "within 2 h 5 m (--checkpoint asks for it at once)",
		} {
			ctx, cancel := context.WithTimeout(t.Context(), 100*time.Millisecond)
			w.r.checkpoint, w.r.stage = asked, checkpointUnknown
			err := w.r.awaitCheckpoint(ctx, checkpointComplete)
			cancel()
			require.EqualError(t, err, "n3 has made no checkpoint on its timeline "+says)
		}
		require.Contains(t, w.out.String(), "the agent there is asked for it")
		require.Equal(t, 1, strings.Count(w.Calls(), "checkpoint-pgsqld"), "only with --checkpoint: %s", w.Calls())
	})
}

// The wait for the checkpoint ends if the primary is lost or replaced, because this node is kept down meanwhile.
func TestRejoinWaitsForNoPrimaryThatIsGone(t *testing.T) {
	unsettled := func(w *rejoinFixture) remote.RewindSource {
		s := w.r.found.UpstreamSQL
		s.Checkpoint = 2
		return s
	}
	for name, c := range map[string]struct {
		says string
		ask  func(w *rejoinFixture, times int) (remote.RewindSource, error)
	}{
		"it stops answering": {"n3 has not answered for 1 m",
			func(w *rejoinFixture, times int) (remote.RewindSource, error) {
				if times > 3 {
					return remote.RewindSource{}, commandtest.ErrSlow
				}
				return unsettled(w), nil
			}},
		"another one was promoted": {"n3 is no longer the primary: promoted is n2",
			func(w *rejoinFixture, _ int) (remote.RewindSource, error) {
				w.Write("mon", w.promoted("n2"))
				return remote.RewindSource{}, errors.New("recovery is in progress")
			}},
		"it was promoted again": {"n3 writes timeline 4, expected 3",
			func(w *rejoinFixture, _ int) (remote.RewindSource, error) {
				s := unsettled(w)
				s.Timeline++
				return s, nil
			}},
	} {
		t.Run(name, func(t *testing.T) {
			w := newNoCopyFixture(t)
			clock, times := time.Unix(1_000_000, 0), 0
			w.r.Call.Now = func() time.Time { return clock }
			w.r.askRewind = func(context.Context) (remote.RewindSource, error) {
				times++
				clock = clock.Add(10 * time.Second)
				return c.ask(w, times)
			}
			_, err := w.r.execute(t.Context(), nil)
			require.NoError(t, err)
			require.Equal(t, procedure.OutcomeFailed, w.r.result.Outcome)
			require.Contains(t, w.out.String(), c.says)
			require.NotContains(t, w.Calls(), "pg_rewind")
			w.requireBanRemoved()
			w.requireDataUnchanged()
		})
	}
}

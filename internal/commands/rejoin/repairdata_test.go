package rejoin

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pgsqlms/internal/commands/check"
	"pgsqlms/internal/commands/rejoin/assess"
	"pgsqlms/internal/commands/rejoin/repair"
	"pgsqlms/internal/commands/shared/commandtest"
	"pgsqlms/internal/commands/shared/survey"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/ocf"
	"pgsqlms/internal/pg/datadir"
	"pgsqlms/internal/pg/newdata"
	"pgsqlms/internal/pg/query"
	"pgsqlms/internal/pg/remote"
	"pgsqlms/internal/store/journal"
	"pgsqlms/internal/sys/maybe"
	"pgsqlms/metadata"
)

func withoutOtherStandby(f *assess.Facts) {
	delete(f.Others, "n2")
	f.Resource.Params[metadata.RepairInPlace] = "true"
}

// Only a standby that is usable, and stays so, counts as the second copy.
func TestWhichStandbyHoldsTheWALUpToTheFork(t *testing.T) {
	report := func(change func(*query.Report)) func(*assess.Facts) {
		return func(f *assess.Facts) {
			a := f.Others["n2"]
			change(&a.Report)
			f.Others["n2"] = a
		}
	}
	for name, change := range map[string]func(*assess.Facts){
		"is down": withoutOtherStandby,
		"does not answer": func(f *assess.Facts) {
			f.Others["n2"] = survey.Answer{Report: f.Others["n2"].Report, Err: commandtest.ErrSlow}
		},
		"is before the fork": func(f *assess.Facts) { f.Others["n2"] = holding(f.Upstream, 0x1742227) },
		"does not stream":    report(func(r *query.Report) { r.Receiver = nil }),
		"has other data":     report(func(r *query.Report) { r.System = "7002" }),
		"has diverged, too":  report(func(r *query.Report) { r.Receiver.Timeline = 2 }),
		"is under repair": func(f *assess.Facts) {
			f.CIB.Locations = []crm.Location{{ID: crm.RejoinID("pgsqld-clone", "n2"), Resource: "pgsqld-clone",
				Node: "n2", Score: -crm.Infinity}}
		},
	} {
		f := divergedFacts(t)
		f.Resource.Params[metadata.RepairInPlace] = "true"
		f.Others["n2"] = holding(f.Upstream, 0x1742228)
		require.False(t, planRejoin(f, rejoinOptions{automatic: true}).SafetyCopy, name)
		change(&f)
		require.True(t, planRejoin(f, rejoinOptions{automatic: true}).SafetyCopy, name)
	}
}

func TestAPersonIsToldOfTheLastOtherCopy(t *testing.T) {
	f := divergedFacts(t)
	confirmed := planRejoin(f, rejoinOptions{inPlace: true})
	withoutOtherStandby(&f)
	f.DataDirState.Free = commandtest.Gigabyte
	for _, o := range []rejoinOptions{{inPlace: true}, {discard: true}, {discard: true, clone: true}} {
		p := planRejoin(f, o)
		require.False(t, p.Refused || p.SafetyCopy, "%+v", o)
		require.Contains(t, fmt.Sprint(commandtest.NotOK(p.Checks)),
			"if it is lost before this node streams, acknowledged commits are lost", "%+v", o)
	}
	require.Contains(t, confirmed.changedTo(planRejoin(f, rejoinOptions{inPlace: true})), "no node but n3")
	f.DataDirState.Free = 20 * commandtest.Gigabyte
	require.False(t, planRejoin(f, rejoinOptions{}).SoleCopy, "the old data is kept")
}

// Each of these makes the repair wait, and none makes it give up.
func TestWhatARepairWaitsFor(t *testing.T) {
	onSource := func(path string, kind newdata.ObstacleKind) func(*assess.Facts) {
		return func(f *assess.Facts) {
			f.SourceFiles = maybe.Answered([]newdata.Obstacle{{Path: path, Kind: kind}})
		}
	}
	here := func(path string, kind newdata.ObstacleKind) func(*assess.Facts) {
		return func(f *assess.Facts) {
			f.DataDirState.Files.Obstacles = []newdata.Obstacle{{Path: path, Kind: kind}}
		}
	}
	for name, c := range map[string]struct {
		change func(*assess.Facts)
		says   string
		clones bool // repair=copy does not wait
	}{
		"no room for a way back": {func(f *assess.Facts) {
			withoutOtherStandby(f)
			f.DataDirState.Free = 3 * commandtest.Gigabyte
		}, "3.3 GB needed), and no node but n3 is known to hold this node's commits", false},
		"an unknown size": {func(f *assess.Facts) {
			withoutOtherStandby(f)
			f.DataDirState.Files.Complete = false
		}, "size of the data is not known", false},
		"root's file": {onSource("a.bak", newdata.Unreadable),
			"of n3, a.bak cannot be read by postgres", false},
		"a socket": {onSource(".s.PGSQL.5432", newdata.Special), ".s.PGSQL.5432 is a socket", true},
		"root's lost+found": {onSource("pg_tblspc/7/lost+found", newdata.Unreadable),
			"lost+found cannot be read", true},
		"no rights": {func(f *assess.Facts) {
			f.UpstreamSQL.Allowed = false
		}, "may not read the primary's files", true},
		"a read-only table": {here("base/5/16384", newdata.ReadOnly),
			"main/base/5/16384 cannot be written to", false},
		"an immutable file":  {here("pg_hba.conf", newdata.Stuck), "main/pg_hba.conf cannot be changed", false},
		"no free connection": {func(f *assess.Facts) { f.BackupErr = commandtest.ErrSlow }, "n3 refuses", false},
	} {
		for _, mode := range []string{metadata.RepairRewind, metadata.RepairCopy} {
			found := toRepair(t, mode, func(f *repairSurvey) {
				f.Resource.Params[metadata.RepairInPlace], f.DataDirState.FreeInside, f.Elapsed = "true",
					20*commandtest.Gigabyte, time.Hour
				c.change(&f.Facts)
			})
			is := repair.Judge(mode, found.Situation, time.Now())
			if mode == metadata.RepairCopy && c.clones {
				require.True(t, is.Repair && found.plan.Way == assess.ByClone, "%s: %s", name, is.Reason)
				continue
			}
			require.False(t, is.Repair || is.Final, "%s, %s", name, mode)
			require.Contains(t, is.Reason, c.says, name)
		}
	}
}

// soleCopy is the repair process on a crashed, diverged node, whose commits only the primary holds.
type soleCopy struct {
	*rejoinFixture
	repairer *repairer
	mode     string
}

func newSoleCopy(t *testing.T, mode string) soleCopy {
	t.Helper()
	w := newInPlaceFixture(t)
	withoutOtherStandby(&w.r.found)
	w.r.automatic = true
	require.NoError(t, os.Mkdir(filepath.Join(w.data, "pg_tblspc"), 0o700))
	journal := filepath.Join(t.TempDir(), "pgsqld.journal")
	return soleCopy{w, &repairer{
		c: w.r.Call, s: localSystem(survey.NewSurveyor(w.r.Call.Environ, "pgsqld")),
		log:     ocf.NewLogger("pgsqlms", "pgsqld", nil, &w.out, true),
		journal: journalFiles{journal, journal + ".recent"},
		rejoin: func(found repairSurvey) *rejoiner {
			w.r.found, w.r.plan, w.r.result, w.r.ready = found.Facts, found.plan, rejoinResult{}, false
			return w.r
		},
	}, mode}
}

// survey plans by what is on disk and in the journal.
func (w soleCopy) survey() (found repairSurvey) {
	w.T.Helper()
	var err error
	found.Facts = w.r.found
	found.DataDirState, err = assess.Queries{Instance: found.Instance}.DataDirState(w.T.Context())
	require.NoError(w.T, err)
	found.DataDirState.Free, found.DataDirState.FreeInside = 20*commandtest.Gigabyte, 20*commandtest.Gigabyte
	found.plan = planRejoin(found.Facts, rejoinOptions{automatic: true, onlyRewind: w.mode == metadata.RepairRewind})
	found.Journal, err = w.repairer.journal.Read()
	require.NoError(w.T, err)
	return found
}

func (w soleCopy) attempt(ctx context.Context) repair.Verdict {
	return w.repairer.attempt(ctx, w.survey())
}

// requireOldData asserts that a directory has all that the node had before the repair.
func (w soleCopy) requireOldData(dir string) {
	w.T.Helper()
	for _, file := range []string{"base/1/1", "global/pg_control", "conf.d/mine.conf", "pg_wal/" + forkSegment} {
		require.FileExists(w.T, filepath.Join(dir, file), w.out.String())
	}
	require.NoFileExists(w.T, filepath.Join(dir, "theirs.conf"))
}

// requireSafetyCopy is the start of a script that fails without a complete copy of the data.
const requireSafetyCopy = `ls "$d"/data.before-rejoin-*/base/1/1 "$d"/data.before-rejoin-*/global/pg_control || exit 9
`

func TestAWayBackIsKeptUntilTheNodeStreams(t *testing.T) {
	for name, script := range map[string]string{
		"a rewind": rewindBegins + `echo "pg_rewind: Done!"`, "a clone in its place": rewindBegins + "exit 1",
	} {
		t.Run(name, func(t *testing.T) {
			w := newSoleCopy(t, metadata.RepairCopy)
			w.setRewindScript(requireSafetyCopy + script)
			ask := w.r.askSelf
			w.r.askSelf = func(ctx context.Context) (query.Report, error) {
				w.requireOldData(w.r.result.Kept)
				return ask(ctx)
			}
			require.Equal(t, repair.Verdict{Final: true}, w.attempt(t.Context()), w.out.String())
			require.NotContains(t, w.out.String(), "exit code 9")
			require.NotContains(t, w.out.String(), "the old data is kept")
			w.r.result.KeptWAL = w.r.result.Kept
			w.requireRepairedInPlace()
			last := journal.Repairs(w.survey().Journal)[0].Repair
			require.True(t, last.OnlyWAL && last.Kept == w.r.result.Kept)
			f := check.Facts{Survey: commandtest.Situation(t, "healthy")}
			f.OldData = maybe.Of(newdata.Of(w.r.found.Instance.Instance).KeptData())
			require.Contains(t, fmt.Sprint(commandtest.NotOK(check.ViewOf(f).Findings)),
				"the WAL that only this node had before a rejoin")
		})
	}
}

// repair=rewind allows a clone only for a rewind that has failed after its first change, and only if the primary passes
// the trial.
func TestACloneFinishesAHalfDoneRewind(t *testing.T) {
	for name, c := range map[string]struct {
		script string
		trial  error
		clones bool
	}{
		"halfway":         {rewindBegins + "exit 1", nil, true},
		"before a change": {"exit 1", nil, false},
		"a failed trial":  {rewindBegins + "exit 1", commandtest.ErrSlow, false},
	} {
		w := newSoleCopy(t, metadata.RepairRewind)
		w.setRewindScript(c.script)
		w.r.tryBackup = func(context.Context) error { return c.trial }
		require.Equal(t, c.clones, w.attempt(t.Context()).Final, "%s: %s", name, w.out.String())
		require.Equal(t, c.clones, w.r.result.Used == assess.ByClone, name)
		if !c.clones {
			w.requireOldData(w.data)
		}
	}
}

func TestACloneInPlaceKeepsAWayBack(t *testing.T) {
	w := newSoleCopy(t, metadata.RepairCopy)
	w.r.found.Disk.Hints = false
	w.Tool("pg_basebackup", "exit 1")
	require.Contains(t, w.attempt(t.Context()).Reason, "pg_basebackup ended")
	w.requireOldData(w.data)
	w.requireDataUnchanged()
}

// The copy outlasts a repair after which the node does not stream, and is released when it does.
func TestAWayBackOutlastsItsRepair(t *testing.T) {
	w := newSoleCopy(t, metadata.RepairRewind)
	ctx, cancel := context.WithCancel(t.Context())
	w.r.askSelf = func(context.Context) (query.Report, error) { cancel(); return query.Report{}, commandtest.ErrSlow }
	w.attempt(ctx)
	found := w.survey()
	found.Disk.State = datadir.StateArchiveRecovery
	w.repairer.withoutAttempt(t.Context(), found, repair.Verdict{})
	w.requireOldData(w.r.result.Kept)

	found.plan.Nothing = true
	forced := found
	forced.Upstream.History.Ancestors = forced.Upstream.History.Ancestors[:1]
	w.repairer.withoutAttempt(t.Context(), forced, repair.Verdict{Final: true})
	w.requireOldData(w.r.result.Kept) // that primary lacks the WAL up to the fork

	w.repairer.withoutAttempt(t.Context(), found, repair.Verdict{Final: true})
	require.NoDirExists(t, filepath.Join(w.r.result.Kept, "base"))
	require.True(t, journal.Repairs(w.survey().Journal)[0].Repair.OnlyWAL)
}

// A power loss leaves the copy, and a journal that does not name it. The node may have diverged again before anybody
// looks.
func TestAWayBackOutlastsNoLaterRepair(t *testing.T) {
	w := newSoleCopy(t, metadata.RepairRewind)
	ctx, cancel := context.WithCancel(t.Context())
	var text []byte
	w.r.askSelf = func(context.Context) (query.Report, error) {
		text, _ = os.ReadFile(w.repairer.journal.(journalFiles).stored)
		cancel()
		return query.Report{}, commandtest.ErrSlow
	}
	w.attempt(ctx)
	require.NoError(t, os.WriteFile(w.repairer.journal.(journalFiles).stored, text, 0o600))
	dir, waits := newdata.Of(w.r.found.Instance.Instance), repair.Verdict{Reason: "no disk space"}

	w.Write("data/backup_label", "")
	w.repairer.withoutAttempt(t.Context(), w.survey(), waits)
	require.True(t, dir.HasSafetyCopy(), "the new data were never started")

	require.NoError(t, os.Remove(filepath.Join(w.data, "backup_label")))
	w.repairer.withoutAttempt(t.Context(), w.survey(), waits)
	require.False(t, dir.HasSafetyCopy())
	last := journal.Repairs(w.survey().Journal)[0].Repair
	require.True(t, last.OnlyWAL && last.Kept == w.r.result.Kept)
}

func TestTheDataArePutBackIfThePrimaryIsLost(t *testing.T) {
	t.Run("with its connection", func(t *testing.T) {
		w := newSoleCopy(t, metadata.RepairRewind)
		w.setRewindScript(rewindBegins + rewindLosesPrimary)
		require.False(t, w.attempt(t.Context()).Final)
		w.requireOldData(w.data)
		w.requireDataUnchanged()
	})
	t.Run("without a word", func(t *testing.T) {
		w := newSoleCopy(t, metadata.RepairRewind)
		w.setRewindScript(rewindBegins + `sed -i 's/role="Promoted"/role="Stopped"/; ` +
			`s/role="Master"/role="Stopped"/' "$d/mon"; touch "$d/lost"; exec sleep 60`)
		ask := w.r.askRewind
		w.r.askRewind = func(ctx context.Context) (remote.RewindSource, error) {
			if _, err := os.Stat(filepath.Join(w.Dir, "lost")); err == nil {
				return remote.RewindSource{}, commandtest.ErrSlow
			}
			return ask(ctx)
		}
		require.Contains(t, w.attempt(t.Context()).Reason, "n3 is no longer the primary")
		w.requireOldData(w.data)
		w.requireDataUnchanged()
	})
	t.Run("and the repair is interrupted", func(t *testing.T) {
		w := newSoleCopy(t, metadata.RepairRewind)
		w.setRewindScript(rewindBegins + `touch "$d/hanging"; exec sleep 60`)
		ctx, cancel := context.WithCancel(t.Context())
		w.WhenFileExists("hanging", cancel)
		w.attempt(ctx)
		found := w.survey()
		require.True(t, found.DataDirState.Changed)
		w.requireOldData(found.DataDirState.SafetyCopy)
		require.False(t, w.repairer.withoutAttempt(t.Context(), found, repair.Verdict{Repair: true}).Repair)
		w.requireOldData(w.data)
		w.requireDataUnchanged()
	})
}

// What has come up since the plan was made stops the repair before its first change, and uses up no attempt.
func TestALateObstacleIsNoAttempt(t *testing.T) {
	for name, change := range map[string]func(soleCopy, *repairSurvey){
		"the other standby has gone": func(_ soleCopy, f *repairSurvey) {
			f.plan.SafetyCopy, f.plan.NoSafetyCopy = false, "no disk space"
		},
		"root's file": func(w soleCopy, _ *repairSurvey) {
			w.r.tryFiles = func(context.Context) ([]newdata.Obstacle, error) {
				return []newdata.Obstacle{{Path: "a.bak"}}, nil
			}
		},
	} {
		w := newSoleCopy(t, metadata.RepairCopy)
		found := w.survey()
		change(w, &found)
		require.Contains(t, w.repairer.attempt(t.Context(), found).Reason, "nothing was changed", name)
		require.NotContains(t, w.Calls(), "pg_rewind", name)
		w.requireDataUnchanged()
		require.Empty(t, journal.Repairs(w.survey().Journal), name)
	}
}

// Neither repair has seen the other's constraint in its survey.
func TestOfTwoRepairsThatBeginAtOnceTheSecondYields(t *testing.T) {
	const (
		own   = `<rsc_location id="pgsqlms-rejoin-pgsqld-clone-on-n1" rsc="pgsqld-clone" node="n1" score="-INFINITY"/>`
		other = `<rsc_location id="pgsqlms-rejoin-pgsqld-clone-on-n3" rsc="pgsqld-clone" node="n3" score="-INFINITY"/>`
	)
	for constraints, yields := range map[string]bool{other + own: true, own + other: false} {
		w := newSoleCopy(t, metadata.RepairCopy)
		banned, err := os.ReadFile(filepath.Join(w.Dir, "kept"))
		require.NoError(t, err)
		w.Write("kept", strings.Replace(string(banned), own, constraints, 1))
		verdict := w.repairer.attempt(t.Context(), w.survey())
		require.Equal(t, yields, strings.Contains(verdict.Reason, "a rejoin of n3 has begun first"), verdict.Reason)
		require.Equal(t, yields, len(journal.Repairs(w.survey().Journal)) == 0, "it counts as no attempt")
		w.requireBanRemoved()
	}
}

func TestAFailedRewindIsNotRepeatedWhileItsCauseHolds(t *testing.T) {
	w := newSoleCopy(t, metadata.RepairRewind)
	w.Tool("pg_rewind", `echo "pg_rewind: error: could not find previous WAL record at 0/1742110" >&2; exit 1`)
	w.attempt(t.Context())
	w.r.found.Disk.State = datadir.StateShutDown
	is := w.repairer.withoutAttempt(t.Context(), w.survey(), repair.Verdict{Repair: true})
	require.False(t, is.Repair || is.Final)
	require.Contains(t, is.Reason, "could not find previous WAL record")
	w.setRewindScript("")
	require.True(t, w.repairer.withoutAttempt(t.Context(), w.survey(), repair.Verdict{Repair: true}).Repair)
}

// Without pg_rewind's rights, only a base backup shows what the primary cannot read.
func TestAFailedCloneIsNotRepeatedWhileItsCauseHolds(t *testing.T) {
	for name, attempts := range map[string]int{"its trial": 0, "pg_basebackup": 1} {
		w := newSoleCopy(t, metadata.RepairCopy)
		w.r.found.UpstreamSQL.Allowed = false
		w.Tool("pg_basebackup", "exit 1")
		unreadable := errors.New("could not open file")
		next := func(trial error) repair.Verdict {
			w.r.readBackup = func(context.Context) error { return trial }
			return w.repairer.withoutAttempt(t.Context(), w.survey(), repair.Verdict{Repair: true})
		}
		require.True(t, next(unreadable).Repair, "nothing has failed yet")
		if attempts > 0 {
			next(nil)
		}
		require.False(t, w.attempt(t.Context()).Final, name)
		w.requireDataUnchanged()
		require.Len(t, journal.Repairs(w.survey().Journal), attempts, name)
		require.Equal(t, repair.Verdict{Reason: "pg_basebackup would fail: could not open file"},
			next(unreadable), name)
		require.True(t, next(nil).Repair, name)
	}
}

func TestNoDataAreRemovedForASourceThatCannotBeRead(t *testing.T) {
	for name, change := range map[string]func(*rejoiner){
		"a.bak cannot be read": func(r *rejoiner) {
			r.tryFiles = func(context.Context) ([]newdata.Obstacle, error) {
				return []newdata.Obstacle{{Path: "a.bak"}}, nil
			}
		},
		"could not open file": func(r *rejoiner) {
			r.found.UpstreamSQL.Allowed = false
			r.readBackup = func(context.Context) error { return errors.New("could not open file") }
		},
	} {
		w := newInPlaceFixture(t)
		change(w.r)
		require.Contains(t, strings.ReplaceAll(w.rejoinWith(rejoinOptions{inPlace: true, clone: true}), "\n", " "),
			name)
		w.requireDataUnchanged()
	}
}

func TestAnUnknownSizeIsNoLackOfDiskSpace(t *testing.T) {
	f := divergedFacts(t)
	withoutOtherStandby(&f)
	f.DataDirState.Files.Complete = false
	said := fmt.Sprint(commandtest.NotOK(planRejoin(f, rejoinOptions{automatic: true}).Checks))
	require.Contains(t, said, "try again")
	require.NotContains(t, said, "free disk space")
}

func TestNoCloneInPlaceMapsADirectoryThatEndsInABackslash(t *testing.T) {
	f := divergedFacts(t)
	f.UpstreamSQL.Tablespaces, f.UpstreamSQL.Locations = 1, newdata.Tablespaces{"7": `/space\`}
	p := planRejoin(f, rejoinOptions{inPlace: true, clone: true})
	require.True(t, p.Refused)
	require.Contains(t, p.NoClone, "ends in a backslash")
}

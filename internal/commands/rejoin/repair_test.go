package rejoin

import (
	"bytes"
	"context"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pgsqlms/internal/commands/explain"
	"pgsqlms/internal/commands/rejoin/assess"
	"pgsqlms/internal/commands/rejoin/repair"
	"pgsqlms/internal/commands/shared/commandtest"
	"pgsqlms/internal/commands/shared/survey"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/ocf"
	"pgsqlms/internal/pg/datadir"
	"pgsqlms/internal/pg/newdata"
	"pgsqlms/internal/pg/query"
	"pgsqlms/internal/store/journal"
	"pgsqlms/internal/text/console"
	"pgsqlms/metadata"
)

// toRepair returns the repair process's survey of an old primary that came back diverged.
func toRepair(t *testing.T, allowed string, change func(*repairSurvey)) (found repairSurvey) {
	t.Helper()
	found.Facts = divergedFacts(t)
	found.Resource.Params[metadata.RepairInPlace] = "false"
	if change != nil {
		change(&found)
	}
	found.options = rejoinOptions{checkpoint: true, automatic: true, onlyRewind: allowed == metadata.RepairRewind}
	found.plan = planRejoin(found.Facts, found.options)
	return found
}

func attempt(at time.Time, r journal.Repair) journal.Entry {
	return journal.Entry{Time: at, Action: journal.RepairAction, Repair: &r}
}

// Each limit of an automatic repair, with a fixed clock.
func TestRepairIsBounded(t *testing.T) {
	now := time.Date(2026, 11, 21, 12, 0, 0, 0, time.UTC)
	ended := journal.Repair{Way: "rewind", Ended: true}
	attempts := func(ages ...time.Duration) func(*repairSurvey) {
		return func(f *repairSurvey) {
			for _, age := range ages {
				f.Journal = append(f.Journal, attempt(now.Add(-age), ended))
			}
		}
	}
	allowing := func(most string, ages ...time.Duration) func(*repairSurvey) {
		return func(f *repairSurvey) {
			f.Resource.Params[metadata.RepairAttempts] = most
			attempts(ages...)(f)
		}
	}
	lost := func(f *repairSurvey) {
		f.Upstream.Divergence, f.Upstream.Cause, f.Upstream.Refusal = nil, query.CauseRemoved,
			"requested WAL segment has already been removed"
	}
	for name, c := range map[string]struct {
		allowed  string
		change   func(*repairSurvey)
		do, over bool
		why      string
	}{
		"rewind":       {metadata.RepairRewind, nil, true, false, ""},
		"copy":         {metadata.RepairCopy, nil, true, false, ""},
		"switched off": {metadata.RepairOff, nil, false, true, ""},
		"not rewindable": {metadata.RepairRewind, func(f *repairSurvey) { f.Disk.Hints = false }, false, true,
			"pg_rewind cannot help"},
		"not rewindable, copy": {metadata.RepairCopy, func(f *repairSurvey) { f.Disk.Hints = false },
			true, false, ""},
		"no room": {metadata.RepairCopy, func(f *repairSurvey) {
			f.DataDirState.Free = commandtest.Gigabyte
		}, false, false, "are free, expected about"},
		"maintenance mode": {metadata.RepairCopy, func(f *repairSurvey) { f.State.Maintenance = true }, false,
			false, "maintenance mode is on"},
		"no primary": {metadata.RepairCopy, func(f *repairSurvey) {
			f.Source, f.State.Instances, f.FromErr = "", nil, survey.ErrNotAsked
		}, false, false, "expected one primary"},
		"this node is the primary": {metadata.RepairCopy, func(f *repairSurvey) { f.Source = f.Node }, false, true, ""},
		"three attempts": {metadata.RepairCopy, attempts(23*time.Hour, 2*time.Hour, time.Hour), false, true,
			"repair_attempts=3 allows no further repair within 24 h"},
		"one is allowed": {metadata.RepairCopy, allowing("1", time.Hour), false, true,
			"repair_attempts=1 allows"},
		"four are allowed": {metadata.RepairCopy, allowing("4", 3*time.Hour, 2*time.Hour, time.Hour),
			true, false, ""},
		"the first is too old": {metadata.RepairCopy, attempts(25*time.Hour, 2*time.Hour, time.Hour),
			true, false, ""},
		"another node": {metadata.RepairCopy, func(f *repairSurvey) {
			f.CIB.Locations = []crm.Location{{ID: crm.RejoinID("pgsqld-clone", "n2"), Node: "n2"}}
		},
			false, false, "a rejoin of n2 is under way"},
		"another node, which is gone": {metadata.RepairCopy, func(f *repairSurvey) {
			f.CIB.Locations = []crm.Location{{ID: crm.RejoinID("pgsqld-clone", "n4"), Node: "n4"}}
			f.State.Nodes = append(f.State.Nodes, crm.Node{Name: "n4"})
		}, true, false, ""},
		"only the constraint of the last allowed one is left": {metadata.RepairCopy, func(f *repairSurvey) {
			f.Resource.Params[metadata.RepairAttempts], f.Upstream.Divergence = "1", nil
			f.CIB.Locations = []crm.Location{{ID: crm.RejoinID("pgsqld-clone", "n1"), Resource: "pgsqld-clone",
				Node: "n1", Score: -crm.Infinity}}
			f.Journal = []journal.Entry{attempt(now, journal.Repair{})}
		}, true, false, ""},
		"a person's rejoin": {metadata.RepairCopy, func(f *repairSurvey) {
			f.DataDirState.Unfinished = true
		}, false, false, "a person's pgsqlms rejoin"},
		"an interrupted one": {metadata.RepairCopy, func(f *repairSurvey) {
			f.DataDirState.Unfinished = true
			f.Journal = []journal.Entry{attempt(now, journal.Repair{})}
		}, true, false, ""},
		"in place, without room for a copy": {metadata.RepairRewind, func(f *repairSurvey) {
			f.Resource.Params[metadata.RepairInPlace], f.DataDirState.Free = "true", commandtest.Gigabyte
		}, true, false, ""},
		"half changed by a failed repair": {metadata.RepairRewind, func(f *repairSurvey) {
			halfChanged(&f.Facts)
			f.Journal = []journal.Entry{attempt(now, ended)}
		}, true, false, ""},
		"half changed by a person": {metadata.RepairCopy, func(f *repairSurvey) {
			halfChanged(&f.Facts)
			f.Journal = []journal.Entry{attempt(now, journal.Repair{Ended: true, Streams: true})}
		}, false, false, "a person's pgsqlms rejoin"},
		"data that are gone": {metadata.RepairCopy, func(f *repairSurvey) {
			f.DataDirState.Exists, f.Upstream.Divergence, f.DataErr, f.DiskErr = false, nil, datadir.ErrDamaged,
				datadir.ErrDamaged
		}, false, true, "gone: there is no"},
		"lost":       {metadata.RepairRewind, lost, false, true, "pg_rewind would not bring the WAL that is missing"},
		"lost, copy": {metadata.RepairCopy, lost, true, false, ""},
	} {
		found := toRepair(t, c.allowed, c.change)
		is := repair.Judge(c.allowed, found.Situation, now)
		require.Equal(t, [2]bool{c.do, c.over}, [2]bool{is.Repair, is.Final}, "%s: %s", name, is.Reason)
		require.Contains(t, is.Reason, c.why, name)
	}
}

// newRepairFixture returns a node with fake tools, and a repairer for it.
func newRepairFixture(t *testing.T) (w *rejoinFixture, r *repairer, found repairSurvey) {
	t.Helper()
	w = newRejoinFixture(t)
	w.r.automatic = true
	w.r.askSelf = func(context.Context) (query.Report, error) {
		return commandtest.StandbyAt(commandtest.At(3, 0x1742340)).Report, nil
	}
	w.r.askPrimary = func(context.Context, assess.Facts) survey.Answer {
		return commandtest.PrimaryAt(commandtest.At(3, 0x1742340), commandtest.StreamingAt("n1", 0x1742340))
	}
	path := filepath.Join(t.TempDir(), "pgsqld.journal") // whose directory is locked, as that of the data is
	r = &repairer{
		c: w.r.Call, s: localSystem(survey.NewSurveyor(w.r.Call.Environ, "pgsqld")),
		log:     ocf.NewLogger("pgsqlms", "pgsqld", nil, &w.out, true),
		journal: journalFiles{path, path + ".recent"}, rejoin: func(repairSurvey) *rejoiner { return w.r },
	}
	return w, r, repairSurvey{Facts: w.r.found, plan: w.r.plan}
}

func TestRepairMakesNewData(t *testing.T) {
	w, r, found := newRepairFixture(t)
	require.Equal(t, repair.Verdict{Final: true}, r.attempt(t.Context(), found), w.out.String())
	w.requireBanRemoved()
	require.Contains(t, w.Calls(), "under repair since ")
	entries, err := r.journal.Read()
	require.NoError(t, err)
	all := journal.Repairs(entries)
	require.Len(t, all, 1)
	require.Equal(t, journal.Repair{Way: "clone", Ended: true, Streams: true, Kept: w.r.result.Kept, Timeline: 3},
		*all[0].Repair)
	require.Equal(t, uint64(162472), all[0].Diverged.Bytes)
	require.FileExists(t, filepath.Join(w.r.result.Kept, "base/1/1"), "what only this node had")
	require.Contains(t, w.out.String(),
		"162472 bytes of WAL after 0/1742228 on timeline 2 are not the primary's; the old data is kept in "+
			w.r.result.Kept)
}

// The constraint of a rejoin that cannot be resumed is removed, unless its process lives.
func TestConstraintOfAnInterruptedRepairExpires(t *testing.T) {
	for name, c := range map[string]struct {
		last    *journal.Repair
		change  func(*rejoinFixture, *repairSurvey)
		removed bool
	}{
		"interrupted":                 {&journal.Repair{}, nil, true},
		"noted as ended by a release": {&journal.Repair{Ended: true}, nil, true},
		"a person's":                  {nil, nil, true},
		"without a quorum": {&journal.Repair{},
			func(_ *rejoinFixture, f *repairSurvey) { f.CIB.Quorum = false }, false},
		"a person has taken it over": {&journal.Repair{}, func(w *rejoinFixture, _ *repairSurvey) {
			other, err := w.r.found.Instance.LockRejoin()
			require.NoError(t, err)
			t.Cleanup(other.Close)
		}, false},
	} {
		w, r, found := newRepairFixture(t)
		w.Write("constraint", "")
		var err error
		found.CIB, err = r.s.Cluster.CIB(t.Context())
		require.NoError(t, err)
		if c.last != nil {
			found.Journal = []journal.Entry{attempt(time.Now(), *c.last)}
		}
		if c.change != nil {
			c.change(w, &found)
		}
		require.Equal(t, c.removed, r.removeStaleBan(t.Context(), found), name)
		require.Equal(t, c.removed, strings.Contains(w.Calls(), "cibadmin --delete"), name)
	}
}

// Another node's history shows the repair, and this node's earlier ones that only the CIB has.
func TestRepairIsNotedInTheCIB(t *testing.T) {
	const name = "pgsqlms.repairs-pgsqld-on-n1"
	w, r, found := newRepairFixture(t)
	cib, err := os.ReadFile(filepath.Join(w.Dir, "cib"))
	require.NoError(t, err)
	const set = `<cluster_property_set id="pgsqlms-lineage">`
	with := func(value string) string {
		return strings.Replace(string(cib), set, set+`<nvpair id="r" name="`+name+`" value="`+value+`"/>`, 1)
	}
	w.Write("cib", with("node=n1 time=2020-01-01T12:00:00Z way=rewind ended=true reason=no+room"))
	w.Tool("crm_attribute", `printf %s "$8" > "$d/noted"`)
	require.Equal(t, repair.Verdict{Final: true}, r.attempt(t.Context(), found), w.out.String())
	require.Contains(t, w.Calls(), "crm_attribute -t crm_config -s pgsqlms-lineage -n "+name+" -v ")
	require.Equal(t, 1, strings.Count(w.Calls(), "crm_attribute "), "the record is not written")

	noted, err := os.ReadFile(filepath.Join(w.Dir, "noted"))
	require.NoError(t, err)
	f := explain.Facts{Survey: commandtest.Captured(t, "diverged", "n2")}
	record := f.CIB.Record("pgsqld")
	f.CIB, err = crm.ParseCIB(with(string(noted)))
	require.NoError(t, err)
	require.Equal(t, record, f.CIB.Record("pgsqld"))
	v := explain.HistoryOf(f)
	require.Len(t, v.Repairs, 2)
	lost := uint64(162472)
	require.Equal(t, explain.RepairView{At: v.Repairs[1].At, Node: "n1", Way: "clone", Streams: true, Left: "0/1742228",
		LostBytes: &lost, Kept: w.r.result.Kept}, v.Repairs[1])
	require.Regexp(t, `n1: 2020-01-0.*, rewind: failed: no room`, v.Text(console.Style{Columns: console.LeastColumns}))

	f.Journal, err = r.journal.Read()
	require.NoError(t, err)
	require.Len(t, explain.HistoryOf(f).Repairs, 2, "the repaired node has it from both, and shows it once")
}

func TestRepairSucceedsWithoutItsNote(t *testing.T) {
	w, r, found := newRepairFixture(t)
	w.Tool("crm_attribute", "echo refused >&2; exit 1")
	require.Equal(t, repair.Verdict{Final: true}, r.attempt(t.Context(), found), w.out.String())
	require.Regexp(t, "does not show this repair: .*refused", w.out.String())
}

func TestRepairIsNotNotedWithoutQuorum(t *testing.T) {
	w, r, found := newRepairFixture(t)
	w.Write("cib", `<cib have-quorum="0"><configuration/></cib>`)
	w.Tool("crm_attribute", "")
	require.ErrorContains(t, r.noteInCIB(t.Context(), found, attempt(time.Now(), journal.Repair{})), "no quorum")
	require.NotContains(t, w.Calls(), "crm_attribute")
}

// A failed attempt is counted; one that another rejoin or a changed plan has prevented is not.
func TestRepairCountsItsAttempts(t *testing.T) {
	attempts := func(change func(*rejoinFixture)) int {
		w, r, found := newRepairFixture(t)
		change(w)
		now := r.attempt(t.Context(), found)
		require.False(t, now.Final)
		require.NotEmpty(t, now.Reason)
		w.requireDataUnchanged()
		entries, err := r.journal.Read()
		require.NoError(t, err)
		return len(journal.Repairs(entries))
	}
	require.Equal(t, 1, attempts(func(w *rejoinFixture) { w.Tool("pg_basebackup", "exit 1") }))
	require.Zero(t, attempts(func(w *rejoinFixture) {
		other, err := w.r.found.Instance.LockRejoin()
		require.NoError(t, err)
		t.Cleanup(other.Close)
	}))
}

// With repair=rewind no new copy takes the place of a rewind that fails.
func TestRepairByRewindOnly(t *testing.T) {
	require.NotEmpty(t, toRepair(t, metadata.RepairRewind, nil).plan.NoClone)
	require.Empty(t, toRepair(t, metadata.RepairCopy, nil).plan.NoClone)
	require.False(t, toRepair(t, metadata.RepairCopy, nil).plan.DropFirst, "old data are never discarded")
	require.Equal(t, assess.ByRewind, toRepair(t, metadata.RepairCopy, nil).plan.Way)
}

// Only what repairs have kept is removed, and the last two stay.
func TestRepairKeepsOldData(t *testing.T) {
	var entries []journal.Entry
	for _, path := range []string{"/d.1", "/d.2", "/d.4", "/d.5"} {
		entries = append(entries, attempt(time.Time{}, journal.Repair{Ended: true, Kept: path}))
	}
	there, history := []string{"/d.1", "/d.2", "/d.3", "/d.4", "/d.5"}, divergedFacts(t).Upstream.History
	require.Equal(t, []string{"/d.1", "/d.2"}, repair.Superfluous(there, entries, 2, history), "/d.3 is a person's")
	require.Empty(t, repair.Superfluous(there[2:], entries, 2, history))
	entries[0].Diverged = &journal.Divergence{Left: commandtest.At(2, 0x1742228), Bytes: 1}
	require.Equal(t, []string{"/d.2", "/d.4"}, repair.Superfluous(there, entries, 2, history),
		"what is in /d.1 is nowhere else")
	require.NotContains(t, repair.Superfluous(there, entries, 1, history), "/d.5", "the newest always stays")
	require.Empty(t, repair.Superfluous(there, nil, 2, history), "without a journal nobody knows whose they are")
	entries[0].Diverged.Left.LSN++
	require.Equal(t, []string{"/d.2", "/d.4"}, repair.Superfluous(there, entries, 1, history),
		"the primary lacks WAL of /d.1 from before its fork")
}

func TestRepairKeepsAsManyAsItIsTold(t *testing.T) {
	for keep, left := range map[string]int{"": 2, "1": 1, "3": 3, "1O": 4} {
		w, r, found := newRepairFixture(t)
		found.Resource.Params[metadata.RepairKeep] = keep
		for _, day := range []string{"01", "02", "03"} {
			kept := w.data + ".before-rejoin-202001" + day + "T120000Z"
			require.NoError(t, os.Mkdir(kept, 0o700))
			found.Journal = append(found.Journal, attempt(time.Time{}, journal.Repair{Ended: true, Kept: kept}))
		}
		require.Equal(t, repair.Verdict{Final: true}, r.attempt(t.Context(), found), w.out.String())
		there, err := newdata.Of(found.Instance.Instance).OldData()
		require.NoError(t, err)
		require.Len(t, there, left, "repair_keep=%s", keep)
		require.Contains(t, there, w.r.result.Kept)
	}
}

// Every report of a repair names the WAL that only this node had.
func TestRepairIsReported(t *testing.T) {
	bytesLost := journal.Divergence{Left: commandtest.At(2, 0x1742228), Bytes: 162472}
	e := attempt(time.Date(2026, 11, 21, 12, 0, 0, 0, time.UTC), journal.Repair{
		Way: "rewind", Ended: true, Streams: true, Kept: "/data.before-rejoin-20261121T120000Z",
	})
	e.Node, e.Diverged = "n1", &bytesLost
	require.Equal(t, "162472 bytes of WAL after 0/1742228 on timeline 2 are not the primary's; the old data is kept "+
		"in /data.before-rejoin-20261121T120000Z", repairText(e))
	require.Subset(t, repairEvent{eventRepaired, e}.environment("pg", "pgsqld"), []string{
		"PGSQLMS_EVENT=repaired", "PGSQLMS_NODE=n1", "PGSQLMS_LSN=0/1742228", "PGSQLMS_LOST_BYTES=162472",
		"PGSQLMS_OLD_DATA=/data.before-rejoin-20261121T120000Z",
	})
	path := filepath.Join(t.TempDir(), "journal")
	begun := e
	begun.Repair = &journal.Repair{Way: "rewind"}
	require.NoError(t, journal.Append(path, begun))
	require.NoError(t, journal.Append(path, e))
	entries, err := journal.Read(path, path+".recent")
	require.NoError(t, err)
	all := explain.RepairsOf(journal.Repairs(entries))
	require.Len(t, all, 1, "the end takes the place of the beginning")
	require.Equal(t, uint64(162472), *all[0].LostBytes)
	remarks := explain.HistoryView{Repairs: all}.RepairRemarks()
	require.Contains(t, remarks[0].Text, "were not the primary's; old data: /data.before-rejoin-")
}

func TestTheOutputOfARepairIsLogged(t *testing.T) {
	var out bytes.Buffer
	log := ocf.NewLogger("pgsqlms", "pgsqld", nil, &out, true)
	_, err := logLines{log}.Write([]byte("\n    1.2 s  the constraint is removed\n"))
	require.NoError(t, err)
	require.Contains(t, out.String(), "INFO: repair: 1.2 s  the constraint is removed\n")
}

// The repair that finishes half-changed data keeps the WAL that the first one has saved, and has to say what is in it.
func TestARepairThatFinishesAnotherKnowsWhatWasLost(t *testing.T) {
	first := attempt(time.Now(), journal.Repair{})
	first.Diverged = toRepair(t, metadata.RepairRewind, nil).divergence()
	require.NotNil(t, first.Diverged)
	found := toRepair(t, metadata.RepairRewind, func(f *repairSurvey) {
		halfChanged(&f.Facts)
		f.Journal = []journal.Entry{first}
	})
	require.Equal(t, first.Diverged, found.divergence())

	last := attempt(time.Now(), journal.Repair{Ended: true, Streams: true, Kept: "/kept", OnlyWAL: true})
	last.Diverged = found.divergence()
	require.Contains(t, explain.HistoryView{Repairs: explain.RepairsOf([]journal.Entry{last})}.RepairRemarks()[0].Text,
		"not the primary's; that WAL: /kept")
}

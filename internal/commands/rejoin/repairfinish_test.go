package rejoin

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/commands/rejoin/assess"
	"pgsqlms/internal/commands/rejoin/repair"
	"pgsqlms/internal/commands/shared/commandtest"
	"pgsqlms/internal/commands/shared/survey"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/pg"
	"pgsqlms/internal/pg/datadir"
	"pgsqlms/internal/pg/newdata"
	"pgsqlms/internal/pg/query"
	"pgsqlms/internal/pg/remote"
	"pgsqlms/internal/pg/wal"
	"pgsqlms/internal/store/journal"
	"pgsqlms/internal/sys/runner"
	"pgsqlms/metadata"
)

func TestWhichRepairsUseUpTheAttempts(t *testing.T) {
	now := time.Date(2026, 11, 21, 12, 0, 0, 0, time.UTC)
	failed := journal.Repair{Way: "rewind", Ended: true, Timeline: 3}
	for name, c := range map[string]struct {
		repair   journal.Repair
		times    int
		same     bool
		age      time.Duration
		do, over bool
	}{
		"different errors": {failed, 3, false, time.Hour, false, true},
		"an earlier primary's": {journal.Repair{Way: "rewind", Ended: true, Streams: true, Timeline: 2}, 5, false,
			time.Hour, true, false},
		"the same error":           {failed, 3, true, 3 * time.Minute, true, false},
		"the same error, just now": {failed, 3, true, time.Minute, false, false},
		"interrupted":              {journal.Repair{Way: "rewind", Timeline: 3}, 9, false, time.Second, true, false},
		"interrupted ten times":    {journal.Repair{Way: "rewind", Timeline: 3}, 10, false, time.Second, false, true},
		"the source was lost": {journal.Repair{Way: "rewind", Ended: true, Timeline: 3, SourceLost: true}, 3, false,
			time.Second, true, false},
	} {
		found := toRepair(t, metadata.RepairRewind, func(f *repairSurvey) {
			for n := range c.times {
				e := attempt(now.Add(-c.age), c.repair)
				if e.Text = "an error"; !c.same {
					e.Text += fmt.Sprint(n)
				}
				f.Journal = append(f.Journal, e)
			}
		})
		is := repair.Judge(metadata.RepairRewind, found.Situation, now)
		assert.Equal(t, [2]bool{c.do, c.over}, [2]bool{is.Repair, is.Final}, "%s: %s", name, is.Reason)
	}
}

func TestARepairNotesThatItHasLostItsSource(t *testing.T) {
	w, r, found := newRepairFixture(t)
	w.Write("mon", w.promoted("n2"))
	r.attempt(t.Context(), found)
	entries, err := r.journal.Read()
	require.NoError(t, err)
	require.True(t, journal.Repairs(entries)[0].Repair.SourceLost, w.out.String())
}

// The primary changes just as the repair is resumed after a power loss.
func TestARepairStaysInterruptedWhileItsWorkDirectoryIsLeft(t *testing.T) {
	for _, left := range []bool{false, true} {
		w, r, found := newRepairFixture(t)
		found.DataDirState.Unfinished = left
		w.Write("mon", w.promoted("n2"))
		r.attempt(t.Context(), found)
		entries, err := r.journal.Read()
		require.NoError(t, err)
		assert.Equal(t, !left, journal.Repairs(entries)[0].Repair.Ended, w.out.String())
	}
}

// The source was lost with WAL that the rewound data need. Only a new copy helps, which repair=rewind allows to finish
// its own work.
func TestDataThatNeverBecameConsistentAreNotRewound(t *testing.T) {
	for name, unfinished := range map[string]func(*repairSurvey){
		"not started": func(f *repairSurvey) { f.DataDirState.Labeled = true },
		"started":     func(f *repairSurvey) { f.Disk.BackupStart = 0x1000028 },
	} {
		found := toRepair(t, metadata.RepairRewind, unfinished)
		assert.Equal(t, assess.ByClone, found.plan.Way, name)
		assert.True(t, repair.Judge(metadata.RepairRewind, found.Situation, found.Taken).Final,
			"%s: a person has restored them", name)
		found.Journal = []journal.Entry{attempt(found.Taken, journal.Repair{Way: "rewind", Ended: true, Timeline: 2})}
		assert.True(t, repair.Judge(metadata.RepairRewind, found.Situation, found.Taken).Repair, name)
	}
}

func TestDataWhoseWALEndsEarlyAreNotRewound(t *testing.T) {
	found := toRepair(t, metadata.RepairCopy, func(f *repairSurvey) { f.EndsEarly = true })
	assert.Equal(t, assess.ByClone, found.plan.Way)
	found = toRepair(t, metadata.RepairCopy, func(f *repairSurvey) { f.End.LSN = f.Upstream.Divergence.Left.LSN - 8 })
	assert.Equal(t, assess.ByClone, found.plan.Way, "it is damaged before the fork")
	found = toRepair(t, metadata.RepairCopy, func(f *repairSurvey) {
		f.End.LSN, f.EndErr = f.Upstream.Divergence.Left.LSN-8, context.DeadlineExceeded
	})
	assert.True(t, found.plan.Refused, "a slow disk is no reason for a clone")
}

func TestWhichDataAreRecoveredBeforeARewind(t *testing.T) {
	standby := datadir.RejoinControl{
		State: datadir.StateShutDownRecovery, Timeline: 2, MinRecovery: commandtest.At(2, 0x1742228),
	}
	beforeCheckpoint := standby
	beforeCheckpoint.Timeline = 1
	for name, c := range map[string]struct {
		control             datadir.RejoinControl
		unreplayed, recover bool
	}{
		"a standby":                      {standby, false, false},
		"no checkpoint on its timeline":  {beforeCheckpoint, false, true},
		"diverged WAL that was received": {standby, true, true},
	} {
		r, recovered := newRejoinFixture(t).r, false
		r.node, r.plan.Unreplayed = controlledNode{control: c.control}, c.unreplayed
		require.NoError(t, r.readClean(t.Context()))
		require.NoError(t, r.recover(t.Context(), func(context.Context) error { recovered = true; return nil }))
		assert.Equal(t, c.recover, recovered, name)
	}
}

// controlledNode has a pg_control, and nothing else.
type controlledNode struct {
	Node
	InstanceQueries
	control datadir.RejoinControl
}

func (n controlledNode) Queries(survey.Instance) InstanceQueries { return n }

func (n controlledNode) RejoinControl(context.Context) (datadir.RejoinControl, error) {
	return n.control, nil
}

func TestWhenFailuresAreCleared(t *testing.T) {
	withoutPrimary := func(f *repairSurvey) { f.Source, f.State.Instances, f.FromErr = "", nil, survey.ErrNotAsked }
	canFollow := func(f *repairSurvey) { f.Upstream.Divergence = nil }
	for name, c := range map[string]struct {
		change func(*repairSurvey)
		starts bool
	}{
		"diverged":             {func(*repairSurvey) {}, false},
		"it can follow":        {canFollow, true},
		"diverged, for a vote": {withoutPrimary, true},
		"its WAL is removed":   {func(f *repairSurvey) { canFollow(f); f.Upstream.Cause = query.CauseRemoved }, false},
		"half changed":         {func(f *repairSurvey) { withoutPrimary(f); halfChanged(&f.Facts) }, false},
		"not banned": {func(f *repairSurvey) {
			canFollow(f)
			f.State.Counts, f.State.Failures = nil, nil
		}, false},
		"maintenance mode": {func(f *repairSurvey) { canFollow(f); f.State.Maintenance = true }, false},
		"no quorum":        {func(f *repairSurvey) { withoutPrimary(f); f.State.Quorum = false }, false},
		"a silent primary": {func(f *repairSurvey) { canFollow(f); f.FromErr = commandtest.ErrSlow }, false},
	} {
		found := toRepair(t, metadata.RepairRewind, func(f *repairSurvey) {
			f.State.Counts = []crm.FailureMargin{{Resource: "pgsqld", Node: "n1"}}
			c.change(f)
		})
		w, r, _ := newRepairFixture(t)
		for range 2 { // the second time is too early
			r.withoutAttempt(t.Context(), found, repair.Verdict{Reason: "waits"})
		}
		calls, _ := os.ReadFile(filepath.Join(w.Dir, "calls"))
		assert.Equal(t, c.starts, strings.Count(string(calls), "crm_resource --cleanup") == 1, "%s: %s", name, calls)
	}
}

// The data are not touched while an election would wait for this node.
func TestAStandbyLeavesTheListFirst(t *testing.T) {
	const needed, spare = " sync=n3:1:n1,n2", " sync=n3:1:n2"
	w := newRejoinFixture(t)
	w.r.found.Resource.Params[metadata.Sync] = metadata.SyncPrefer
	w.r.found.Others["n2"] = survey.Answer{Err: commandtest.ErrSlow}
	kept, err := os.ReadFile(filepath.Join(w.Dir, "kept"))
	require.NoError(t, err)
	require.Contains(t, string(kept), needed)
	w.Write("left", strings.Replace(string(kept), needed, spare, 1))
	w.Tool("cibadmin",
		`echo >> "$d/looks"; if [ $(wc -l < "$d/looks") -lt 3 ]; then cat "$d/kept"; else cat "$d/left"; fi`)
	w.Tool("pg_basebackup", `cp "$d/looks" "$d/looks-before"; exit 1`)
	w.r.work, err = w.r.node.Lock(w.r.found.Instance)
	require.NoError(t, err)
	defer w.r.work.Close()
	require.ErrorAs(t, w.r.rebuild(t.Context()), new(*newdata.ToolError))
	looks, err := os.ReadFile(filepath.Join(w.Dir, "looks-before"))
	require.NoError(t, err)
	require.Len(t, looks, 3, w.out.String())

	record := "serial=3 timeline=3 node=n3 from=2@0/1742228"
	assert.True(t, electionNeeds(record+spare+needed, "n1", []string{"n2"}), "the old rule is still in the record")
	assert.False(t, electionNeeds(record+" sync=n3:1:n1", "n1", nil), "no other standby can take its place")
}

// The record keeps this node until another standby confirms commits, so without one there is nothing to wait for.
func TestNoWaitForAListThatCannotChange(t *testing.T) {
	end := commandtest.At(3, 0x1742340)
	behind := commandtest.PrimaryAt(end, commandtest.StreamingAt("n2", end.LSN-8))
	stalled := behind
	stalled.Report.WaitingCommits = 3
	for name, c := range map[string]struct {
		listed  string
		primary survey.Answer
		waits   bool
	}{
		"no standby":        {"n1,n2", commandtest.PrimaryAt(end), false},
		"a stranger":        {"n1,n2", commandtest.PrimaryAt(end, commandtest.StreamingAt("n4", end.LSN)), false},
		"its own walsender": {"n1,n2", commandtest.PrimaryAt(end, commandtest.StreamingAt("n1", end.LSN)), false},
		"a stalled standby": {"n1,n2", stalled, false},
		"a working standby": {"n1,n2", behind, true},
		"one to be listed":  {"n1", behind, true},
		"no answer":         {"n1,n2", commandtest.NoAnswer(commandtest.ErrSlow), true},
	} {
		w := newRejoinFixture(t)
		w.r.found.Resource.Params[metadata.Sync] = metadata.SyncStrict
		w.Tool("cibadmin", `sed "s/sync=n3:1:n1,n2/sync=n3:1:`+c.listed+`/" "$d/kept"`)
		ctx, cancel := context.WithCancel(t.Context())
		questions := 0
		w.r.askPrimary = func(context.Context, assess.Facts) survey.Answer {
			if questions++; questions == 4 {
				cancel()
			}
			return c.primary
		}
		err := w.r.awaitOffList(ctx)
		assert.Equal(t, c.waits, ctx.Err() != nil, "%s: %v", name, err)
		assert.True(t, c.waits || err == nil, "%s: %v", name, err)
		cancel()
	}
}

// Without a primary the list stays as it is, and the election may wait for this node.
func TestTheWaitForTheListEndsWithThePrimary(t *testing.T) {
	w := newRejoinFixture(t)
	w.r.found.Resource.Params[metadata.Sync] = metadata.SyncPrefer
	w.Write("mon", w.promoted("n2"))
	w.Tool("cibadmin", `cat "$d/kept"`)
	err := w.r.awaitOffList(t.Context())
	require.ErrorContains(t, err, "n3 is no longer the primary", w.out.String())
	assert.True(t, isSourceLost(err))
}

func TestAStandbyThatAcceptsNoConnectionsStreams(t *testing.T) {
	f := divergedFacts(t)
	f.Local.Err, f.Processes = &pgconn.PgError{Code: "57P03"}, pg.Processes{Postmaster: 7}
	for _, sent := range []bool{false, true} {
		if f.Others["n3"] = commandtest.PrimaryAt(commandtest.At(3, 0x1742340)); sent {
			f.Others["n3"] = commandtest.PrimaryAt(commandtest.At(3, 0x1742340),
				commandtest.StreamingAt("n1", 0x1742340))
		}
		streams, _ := f.Streams()
		_, missing := f.StreamsAgain()
		assert.Equal(t, [2]bool{sent, sent}, [2]bool{streams, missing == nil})
	}
	f.Disk.BackupStart = 0x1000028
	streams, _ := f.Streams()
	_, missing := f.StreamsAgain()
	assert.Equal(t, [2]bool{false, false}, [2]bool{streams, missing == nil},
		"new data that are not consistent yet need their way back")
}

// The election may wait for this node, whose start the work directory prevents.
func TestWithoutAPrimaryWholeDataAreMadeReadyToStart(t *testing.T) {
	for name, c := range map[string]struct {
		source          string
		automatic, gone bool
	}{
		"no primary":        {"", true, true},
		"a primary":         {"n3", true, false},
		"a person's rejoin": {"", false, false},
	} {
		w := newSoleCopy(t, metadata.RepairRewind)
		lock, err := w.r.node.Lock(w.r.found.Instance)
		require.NoError(t, err)
		require.NoError(t, lock.InPlace().Begin(t.Context(), newdata.WALSelection{}, nil))
		lock.Close()
		found := w.survey()
		if found.Source = c.source; c.automatic {
			found.Journal = []journal.Entry{attempt(time.Now(), journal.Repair{})}
		}
		w.repairer.withoutAttempt(t.Context(), found, repair.Verdict{})
		assert.Equal(t, c.gone, !w.survey().DataDirState.Unfinished, name)
		w.requireOldData(w.data)
	}
}

func TestARejoinIsDoneWhenItsNodeIsPromoted(t *testing.T) {
	w := newRejoinFixture(t)
	w.r.askSelf = func(context.Context) (query.Report, error) {
		return commandtest.PrimaryAt(commandtest.At(4, 0x1742340)).Report, nil
	}
	ctx, cancel := context.WithTimeout(t.Context(), 100*time.Millisecond)
	defer cancel()
	require.ErrorContains(t, w.r.awaitStreaming(ctx), "runs as a primary", "by hand")
	w.r.crm = showing{
		state: crm.State{Instances: []crm.Instance{{Resource: "pgsqld", Node: "n1", Role: crm.RolePromoted}}},
	}
	require.NoError(t, w.r.awaitStreaming(t.Context()))
}

func TestARejoinClearsAFailCountThatArrivesLate(t *testing.T) {
	for _, banned := range []bool{false, true} {
		w, _, _ := newRepairFixture(t)
		var state crm.State
		if banned {
			state.Counts = []crm.FailureMargin{{Resource: "pgsqld", Node: "n1"}}
		}
		w.Write("calls", "")
		w.r.crm = showing{w.r.crm, state}
		require.NoError(t, w.r.superviseStart(t.Context()))
		assert.Equal(t, banned, strings.Contains(w.Calls(), "crm_resource"), w.Calls())
	}
}

// showing is a cluster that shows one state.
type showing struct {
	Cluster
	state crm.State
}

func (s showing) State(context.Context) (crm.State, error) { return s.state, nil }

func TestARejoinRemovesItsConstraintAgainIfThatComesBack(t *testing.T) {
	w := newRejoinFixture(t)
	w.Write("constraint", "")
	back := showing{w.r.crm, crm.State{Bans: []crm.Ban{{ID: w.r.constraint()}}}}
	w.r.crm = back
	require.NoError(t, w.r.superviseStart(t.Context()))
	require.FileExists(t, filepath.Join(w.Dir, "constraint"), "in a minority")
	back.state.Quorum = true
	w.r.crm = back
	require.NoError(t, w.r.superviseStart(t.Context()))
	require.NoFileExists(t, filepath.Join(w.Dir, "constraint"))
}

func TestACommandNotesItsConstraint(t *testing.T) {
	const name = "pgsqlms.command-pgsqlms-rejoin-pgsqld-clone-on-n1"
	w := newRejoinFixture(t)
	w.Tool("crm_attribute", "")
	w.Tool("pg_basebackup", "exit 1")
	_, err := w.r.execute(t.Context(), nil)
	require.NoError(t, err)
	require.Regexp(t, `(?s)attrd_updater [^\n]*`+name+`.*-n `+name+
		` -v node=n1 on=n1\n.*cibadmin --create.*cibadmin --delete.*-n `+name+` -D`, w.Calls())
}

func TestWithoutAPrimaryAStartIsNotPutOff(t *testing.T) {
	for source, want := range map[string]time.Duration{"": longestUrgentPause, "n3": longestStartPause} {
		_, r, found := newRepairFixture(t)
		found.Source, r.starts = source, startPace{source: source, pause: 20 * time.Minute}
		r.startAgain(t.Context(), found)
		assert.Equal(t, want, r.starts.pause)
	}
}

func TestFreedDiskSpaceEndsThePauses(t *testing.T) {
	now := time.Date(2026, 11, 21, 12, 0, 0, 0, time.UTC)
	failed := attempt(now.Add(-time.Second), journal.Repair{Way: "rewind", Ended: true})
	failed.Text = "the WAL cannot be kept"
	r := &repairer{starts: startPace{pause: longestStartPause}}
	isRepairedWith := func(segments int) bool {
		found := toRepair(t, metadata.RepairCopy, nil)
		found.Journal, found.DataDirState.WAL = []journal.Entry{failed, failed}, make([]newdata.Segment, segments)
		r.noteRoom(found)
		found.HasMoreRoom = r.hasMoreRoom
		return repair.Judge(metadata.RepairCopy, found.Situation, now).Repair
	}
	assert.False(t, isRepairedWith(9))
	assert.False(t, isRepairedWith(9))
	assert.Equal(t, longestStartPause, r.starts.pause)
	assert.True(t, isRepairedWith(3))
	assert.Zero(t, r.starts.pause)
}

func TestAClosedStandbyIsClonedWhenItsArchiveHasNoMore(t *testing.T) {
	for _, awaits := range []bool{false, true} {
		found := toRepair(t, metadata.RepairCopy, func(f *repairSurvey) {
			f.Local.Err, f.Processes = &pgconn.PgError{Code: "57P03"}, pg.Processes{Postmaster: 7}
			f.State.Instances = append([]crm.Instance{{Resource: "pgsqld", Node: "n1", Role: crm.RoleUnpromoted,
				Managed: true}}, f.State.Instances...)
			f.Upstream.Divergence, f.Upstream.Cause, f.Restore, f.AwaitsWAL = nil, query.CauseRemoved,
				"cp /archive/%f %p", awaits
		})
		is := repair.Judge(metadata.RepairCopy, found.Situation, found.Taken)
		assert.Equal(t, awaits, is.Repair, is.Reason)
	}
}

func TestANodeThatKeepsFailingBackIsNotRepaired(t *testing.T) {
	const failed, back = "3:1:n1:n3:failed:%:?+", ",2:1:n3:n1:moved:x:0+,"
	found := fork{record: " sync=n3:1:n1,n2 past=" + failed + back + failed + back + failed, n1: unacknowledged}.found(
		t)
	is := repair.Judge(metadata.RepairCopy, found.Situation, found.Taken)
	require.True(t, is.Final)
	require.Contains(t, is.Reason, "three times in a row")
}

// inconsistentNode has new data whose WAL ends before their minimum recovery point.
type inconsistentNode struct {
	controlledNode
	cause query.Cause // the primary's answer for the end of that WAL
}

func (n inconsistentNode) Queries(survey.Instance) InstanceQueries { return n }

func (inconsistentNode) Replaying(context.Context) (string, error) { return "", nil }

func (inconsistentNode) Processes(context.Context) (pg.Processes, error) {
	return pg.Processes{Postmaster: 7}, nil
}

func (n inconsistentNode) StoppedEnd(context.Context, datadir.RejoinControl) (replayed, end wal.Position, err error) {
	return n.control.MinRecovery, n.control.MinRecovery, nil
}

func (inconsistentNode) ReplayEnd(context.Context, datadir.ControlData, wal.Position) (wal.Position, error) {
	return commandtest.At(3, 0x1000), nil
}

func (n inconsistentNode) AskSource(
	_ context.Context, _ pg.Conninfo, _, end wal.Position,
) (s remote.Source, err error) {
	if end != n.control.MinRecovery {
		s.Cause = n.cause
	}
	return s, nil
}

func TestARejoinDoesNotWaitForWALThatWasRemoved(t *testing.T) {
	control := datadir.RejoinControl{
		BackupStart: 0x28, MinRecovery: commandtest.At(3, 0x2000),
	}
	for cause, want := range map[query.Cause]string{
		query.CauseRemoved: "has removed WAL that the new data need", "": "not within",
	} {
		r, now := newRejoinFixture(t).r, time.Now()
		r.node, r.crm = inconsistentNode{controlledNode{control: control}, cause}, showing{}
		r.Call.Now = func() time.Time { now = now.Add(time.Minute); return now }
		r.askSelf = func(context.Context) (query.Report, error) {
			return query.Report{}, &pgconn.PgError{Code: "57P03"}
		}
		r.askPrimary = func(context.Context, assess.Facts) survey.Answer {
			return commandtest.PrimaryAt(commandtest.At(3, 0x3000))
		}
		ctx, cancel := context.WithTimeout(t.Context(), 200*time.Millisecond)
		assert.ErrorContains(t, r.awaitStreaming(ctx), want)
		cancel()
	}
}

// slowNode needs more time for a survey than the usual timeouts allow. It ends the process when it has got enough.
type slowNode struct {
	Node
	patience *[]time.Duration
	end      context.CancelFunc
}

func (n slowNode) Survey(ctx context.Context, _ time.Time, _ bool) (assess.Facts, Work, error) {
	if *n.patience = append(*n.patience, runner.MaxTimeout(ctx)); len(*n.patience) == 7 {
		n.end()
	}
	return assess.Facts{}, nil, cmp.Or(runner.Pause(ctx, time.Minute), context.DeadlineExceeded)
}

func TestARepairGivesASlowClusterMoreTime(t *testing.T) {
	_, r, _ := newRepairFixture(t)
	var patience []time.Duration
	synctest.Test(t, func(t *testing.T) {
		ctx, end := context.WithCancel(t.Context())
		r.s.Node, r.c.Now, r.began = slowNode{r.s.Node, &patience, end}, time.Now, time.Now()
		r.run(ctx)
		assert.Equal(t, 6*time.Minute+(1+2+4+8+16+20)*time.Second, time.Since(r.began),
			"the pauses do not grow with such a survey")
	})
	assert.Equal(t, []time.Duration{0, 10 * time.Second, 20 * time.Second, 40 * time.Second, time.Minute, time.Minute,
		time.Minute}, patience)
	assert.Zero(t, nextPatience(time.Minute, false))
}

func TestOnlyALongSurveyBesideAPrimaryExtendsThePause(t *testing.T) {
	_, r, found := newRepairFixture(t)
	now := r.c.Now()
	r.c.Now, r.began = func() time.Time { return now }, now.Add(-time.Hour)
	found.Taken = now
	assert.Equal(t, usualRepairPause, r.longestPause(found))
	found.Taken = now.Add(-8 * time.Second)
	assert.Equal(t, 80*time.Second, r.longestPause(found))
	found.Source = ""
	assert.Equal(t, usualRepairPause, r.longestPause(found))
}

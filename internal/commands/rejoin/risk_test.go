package rejoin

import (
	"errors"
	"maps"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/commands/explain"
	"pgsqlms/internal/commands/rejoin/repair"
	"pgsqlms/internal/commands/shared/cli"
	"pgsqlms/internal/commands/shared/commandtest"
	"pgsqlms/internal/commands/shared/diagnosis"
	"pgsqlms/internal/commands/shared/rolechanges"
	"pgsqlms/internal/commands/shared/survey"
	"pgsqlms/internal/commands/status"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/store/journal"
	"pgsqlms/internal/sys/maybe"
	"pgsqlms/internal/text/console"
	"pgsqlms/metadata"
)

// fork is the cluster in which n1 came back diverged, n3 is the primary and n2 streams.
type fork struct {
	record string // after the history
	n1     journal.Divergence
	n2     bool // has diverged, too
	others map[string]journal.Divergence
	notes  string // of the repairs of n2
}

const (
	settledRecord = " sync=n3:1:n1,n2 past=3:1795271000:n1:n3:fenced:%:?+"
	forcedRecord  = " sync=n3:1:n1,n2 past=3:1795271000:n1:n3:fenced:%:?-"
	silentRecord  = " sync=n3:1:n1,n2" // it has no entry for the promotion
)

var unacknowledged = journal.Divergence{Left: commandtest.At(2, 0x1742228), Bytes: 162472}

func (c fork) found(t *testing.T) (found repairSurvey) {
	t.Helper()
	text, err := os.ReadFile(commandtest.CapturePath("diverged.cib.xml"))
	require.NoError(t, err)
	cib := string(text)
	replace := func(old, text string) {
		require.Contains(t, cib, old)
		cib = strings.Replace(cib, old, text, 1)
	}
	replace(" sync=n3:1:n1,n2", c.record)
	if c.n2 {
		const score = `<nvpair id="status-2-master-pgsqld"`
		replace(score, `<nvpair id="x" name="pgsqld-status" value="diverged: left timeline 1"/>`+score)
	}
	if c.notes != "" {
		const set = `<cluster_property_set id="pgsqlms-lineage">`
		replace(set, set+`<nvpair id="r" name="`+crm.RepairsProperty("pgsqld", "n2")+`" value="`+c.notes+`"/>`)
	}
	return toRepair(t, metadata.RepairCopy, func(f *repairSurvey) {
		f.CIB, err = crm.ParseCIB(cib)
		require.NoError(t, err)
		f.Diverged = map[string]journal.Divergence{"n1": c.n1}
		maps.Copy(f.Diverged, c.others)
		f.Upstream.Divergence.Left, f.Alone = c.n1.Left, c.n1.Alone
	})
}

// Automatic repair, rejoin, status and history agree on whether a diverged node may hold acknowledged commits.
func TestCommitsAtRisk(t *testing.T) {
	alone := unacknowledged
	alone.Alone = journal.WasAlone
	beforeFork := journal.Divergence{Left: commandtest.At(2, 0x1742200), Bytes: 8}
	const repaired = "node=n2 time=2020-01-01T12:00:00Z way=rewind ended=true streams=true diverged="
	for name, c := range map[string]struct {
		fork
		risk string
	}{
		"settled": {fork{record: settledRecord, n1: unacknowledged}, ""},
		"asynchronous": {fork{record: " sync=n3:0 past=3:1795271000:n1:n3:fenced:%:?-",
			n1: unacknowledged}, ""},
		"another, older fork": {fork{record: settledRecord, n1: unacknowledged,
			notes: repaired + "1#24387856#8"}, ""},
		"alone": {fork{record: settledRecord, n1: alone}, "it ran without a standby"},
		"forced": {fork{record: forcedRecord, n1: unacknowledged},
			"no votes proved that n3 had them all"},
		"forced, then asynchronous": {fork{record: " sync=n3:0 past=3:1795271000:n1:n3:fenced:%:?-:forced",
			n1: unacknowledged}, "no votes proved"},
		"most nodes, with a proof": {fork{record: settledRecord, n1: unacknowledged, n2: true,
			notes: repaired + unacknowledged.String()}, ""},
		"most nodes": {fork{record: silentRecord, n1: unacknowledged, n2: true}, "2 of the 3 nodes"},
		"the other was repaired": {fork{record: silentRecord, n1: unacknowledged,
			notes: repaired + unacknowledged.String()}, "2 of the 3 nodes"},
		"the other was rejoined": {fork{record: silentRecord, n1: unacknowledged,
			others: map[string]journal.Divergence{"n2": unacknowledged}}, "2 of the 3 nodes"},
		"the present timeline": {fork{record: settledRecord,
			n1: journal.Divergence{Left: commandtest.At(3, 0x1742300), Bytes: 8}}, "the primary has lost WAL"},
		"before the fork":            {fork{record: settledRecord, n1: beforeFork}, "the primary has lost WAL"},
		"its promotion was given up": {fork{record: settledRecord + ":n1@2#24388096", n1: beforeFork}, ""},
		"given up without a proof": {fork{record: forcedRecord + ":n1@2#24388096", n1: beforeFork},
			"no votes proved"},
		"only a vote has shown it": {fork{record: settledRecord + ":n1@2#0", n1: beforeFork}, ""},
		"a vote for another node": {fork{record: settledRecord + ":n3@2#0", n1: beforeFork},
			"the primary has lost WAL"},
		"a vote, and no proof": {fork{record: forcedRecord + ":n1@2#0", n1: beforeFork}, "no votes proved"},
		"another's was given up": {fork{record: settledRecord + ":n2@2#24388104", n1: beforeFork},
			"the primary has lost WAL"},
		"recovered with less": {fork{record: " sync=n3:1:n1,n2 past=3:1795271000:n3:n3:recovered:%:0+",
			n1: unacknowledged}, "promoted again without that WAL"},
	} {
		t.Run(name, func(t *testing.T) {
			found, atRisk := c.found(t), c.risk != ""
			is := repair.Judge(metadata.RepairCopy, found.Situation, found.Taken)
			assert.Equal(t, [2]bool{!atRisk, atRisk}, [2]bool{is.Repair, is.Final}, is.Reason)
			assert.Contains(t, is.Reason, c.risk)

			assert.False(t, found.plan.Refused)
			assert.Equal(t, atRisk, slices.ContainsFunc(found.plan.Checks, func(f diagnosis.Finding) bool {
				return f.Check == "commits" && f.Level == diagnosis.LevelWarning && strings.Contains(f.Found, c.risk)
			}))

			problems := status.Of(found.Survey).Problems
			assert.Equal(t, atRisk, slices.ContainsFunc(problems, func(r cli.Remark) bool {
				return r.Node == "n1" && r.Code == "commits-at-risk" && strings.Contains(r.Text, c.risk)
			}), "%v", problems)
			assert.Equal(t, !atRisk, slices.ContainsFunc(problems, func(r cli.Remark) bool {
				return r.ToDo == "pgsqlms rejoin, on n1"
			}))

			history := explain.HistoryOf(explain.Facts{Survey: found.Survey})
			last := history.Promotions[len(history.Promotions)-1]
			contradicted := atRisk && c.n1.Left.Timeline == last.Parent
			assert.Equal(t, !contradicted && strings.Contains(c.record, "+"), last.Settled)
			text := history.Text(console.Style{Columns: console.LeastColumns})
			assert.Equal(t, contradicted, strings.Contains(text, "commits at risk"), text)
			assert.Equal(t, contradicted,
				strings.Contains(strings.Join(explain.ViewOf(explain.Facts{Survey: found.Survey}, "", 1).Notes, ""),
					"may lack acknowledged commits"))
		})
	}
}

// A forced promotion abandons a timeline, and with it the commits that were acknowledged there.
func TestNoProofOutlastsAnAbandonedTimeline(t *testing.T) {
	const (
		forced    = "8:1795272000:n3:n1:fenced:%:?-,"
		elected   = "8:1795272000:n3:n1:fenced:%:?+,"
		abandoned = "7:1795271500:n2:n3:fenced:%:?+:n2@5#4096"
		earlier   = ",6:1795271000:n1:n2:fenced:%:?+"
	)
	for record, proved := range map[string]bool{
		"timeline=8 node=n1 from=7@0/2000,5@0/1000 past=" + forced + abandoned:           true,
		"timeline=8 node=n1 from=5@0/1000 past=" + forced + abandoned:                    false,
		"timeline=8 node=n1 from=6@0/2000,5@0/1000 past=" + forced + abandoned + earlier: false,
		// no commit was acknowledged there
		"timeline=8 node=n1 from=6@0/2000,5@0/1000 past=" + elected + abandoned + earlier: true,
	} {
		s := rolechanges.Sources{
			Resource: crm.Resource{Name: "pgsqld"},
			CIB:      crm.CIB{Properties: map[string]string{crm.PropertyName("pgsqld"): "serial=9 " + record}},
		}
		assert.Equal(t, proved, s.IsProvedHarmless("n2", journal.Divergence{Left: commandtest.At(5, 0x1000), Bytes: 8}),
			record)
	}
}

// n2 was promoted by force without the commits that n1 and n3 hold, and lost before a standby had followed it. The
// votes for n4 prove only that it has what n2 had.
func TestAnElectionDoesNotProveWhatAForcedPromotionGaveUp(t *testing.T) {
	const elected = "serial=9 timeline=8 node=n4 from=6@0/1000 sync=n4:1:n1,n2,n3 past=8:1795272000:n2:n4:fenced:%:?+"
	for name, c := range map[string]struct {
		past, node string
		proved     bool
	}{
		"it may hold those commits":    {",7:1795271500:n1:n2:fenced:%:?-", "n1", false},
		"a later attempt was given up": {":n3@6#4096,7:1795271500:n1:n2:fenced:%:?-", "n1", false},
		"it is the forced primary":     {",7:1795271500:n1:n2:fenced:%:?-", "n2", true},
		"n2 was elected":               {",7:1795271500:n1:n2:fenced:%:?+", "n1", true},
		"the force was used earlier":   {",6:1795271500:n1:n2:fenced:%:?+,5:1795271000:n1:n3:fenced:%:?-", "n1", true},
	} {
		s := rolechanges.Sources{
			Resource: crm.Resource{Name: "pgsqld"},
			CIB:      crm.CIB{Properties: map[string]string{crm.PropertyName("pgsqld"): elected + c.past}},
		}
		d := journal.Divergence{Left: commandtest.At(6, 0x1000), Bytes: 8}
		assert.Equal(t, c.proved, s.IsProvedHarmless(c.node, d), name)
		assert.Equal(t, c.proved, s.Risk(c.node, d) == "", name)
	}
}

// Without a proof, the first diverged node waits, for a bounded time, while it is unknown whether most nodes have
// diverged.
func TestRepairWaitsForNodesThatMayHaveDiverged(t *testing.T) {
	withoutStandby := func(record string) repairSurvey {
		found := fork{record: record, n1: unacknowledged}.found(t)
		found.Others = map[string]survey.Answer{"n3": commandtest.PrimaryAt(commandtest.At(3, 0x1742340))}
		found.plan = planRejoin(found.Facts, found.options)
		return found
	}
	found := withoutStandby(settledRecord)
	require.True(t, repair.Judge(metadata.RepairCopy, found.Situation, found.Taken).Repair)
	found = withoutStandby(silentRecord)
	is := repair.Judge(metadata.RepairCopy, found.Situation, found.Taken)
	require.Equal(t, repair.Verdict{Reason: is.Reason}, is)
	require.Contains(t, is.Reason, "no standby streams on n2")
	require.True(t, found.mayHaveTimedOut(), "n2 runs, so the next survey gives it more time")
	stopped := found
	stopped.State.Instances = nil
	require.False(t, stopped.mayHaveTimedOut())
	found.Elapsed = repair.UnseenWait
	require.True(t, repair.Judge(metadata.RepairCopy, found.Situation, found.Taken).Repair)
}

// What cannot be read is not taken for harmless: the repair waits.
func TestRepairWaitsForWhatIsUnknown(t *testing.T) {
	unread := unacknowledged
	unread.Alone = journal.AloneBy("", os.ErrPermission)
	unasked := fork{record: settledRecord, n1: unacknowledged}.found(t)
	unasked.DivergedErr = errors.New("no answer")
	for why, found := range map[string]repairSurvey{
		"cannot be read": fork{record: settledRecord, n1: unread}.found(t), "no answer": unasked,
	} {
		is := repair.Judge(metadata.RepairCopy, found.Situation, found.Taken)
		require.Equal(t, repair.Verdict{Reason: is.Reason}, is)
		require.Contains(t, is.Reason, why)
		require.False(t, slices.ContainsFunc(status.Of(found.Survey).Problems, func(r cli.Remark) bool {
			return r.ToDo == "pgsqlms rejoin, on n1"
		}), why)
	}
}

// That a node ran alone at one fork says nothing of a later one.
func TestAloneIsOfOneFork(t *testing.T) {
	alone := unacknowledged
	alone.Alone = journal.WasAlone
	require.Equal(t, alone, unacknowledged.WithAlone(alone.AloneText()))
	require.Equal(t, unacknowledged.String(), alone.String(), "it has an attribute of its own")
	require.Empty(t, journal.Divergence{Left: commandtest.At(3, 0x1742228)}.WithAlone(alone.AloneText()).Alone)
}

func TestRejoinNeedsConsentToDestroyCommits(t *testing.T) {
	const asynchronous = " sync=n3:0 past=3:1795271000:n1:n3:fenced:%:?-"
	for record, unproved := range map[string]bool{settledRecord: false, forcedRecord: true, asynchronous: true} {
		plan := fork{record: record, n1: unacknowledged}.found(t).plan
		for o, loses := range map[rejoinOptions]bool{{}: false, {inPlace: true}: unproved, {discard: true}: false} {
			plan.Destroys = o != rejoinOptions{}
			p := rejoinProcedure{o: o, v: View{rejoinPlan: plan}}
			assert.Equal(t, loses, p.Loss() != "", "%s %+v", record, o)
		}
	}
}

func TestByDefaultAsynchronousCommitsWaitForAPerson(t *testing.T) {
	const asynchronous = " sync=n3:0 past=3:1795271000:n1:n3:fenced:%:?-"
	for name, c := range map[string]struct {
		mode, record string
		hasCommit    maybe.Result[bool]
		repairs      bool
	}{
		"commits":       {metadata.RepairAuto, asynchronous, maybe.Answered(true), false},
		"unknown":       {metadata.RepairAuto, asynchronous, maybe.Failed[bool](os.ErrInvalid), false},
		"no commit":     {metadata.RepairAuto, asynchronous, maybe.Answered(false), true},
		"repair is set": {metadata.RepairRewind, asynchronous, maybe.Answered(true), true},
		"synchronous":   {metadata.RepairAuto, settledRecord, maybe.Answered(true), true},
	} {
		found := fork{record: c.record, n1: unacknowledged}.found(t)
		found.HasCommit = c.hasCommit
		verdict := repair.Judge(c.mode, found.Situation, found.Taken)
		assert.Equal(t, c.repairs, verdict.Repair, "%s: %s", name, verdict.Reason)
	}
}

func TestByDefaultDivergedDataAreNotReplaced(t *testing.T) {
	found := fork{record: settledRecord, n1: unacknowledged}.found(t)
	found.Disk.Hints, found.Disk.Checksums = false, false
	assert.True(t, repair.Judge(metadata.RepairCopy, found.Situation, found.Taken).Repair)
	assert.Contains(t, repair.Judge(metadata.RepairAuto, found.Situation, found.Taken).Reason, "pg_rewind cannot help")
}

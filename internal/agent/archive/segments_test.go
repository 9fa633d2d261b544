package archive

import (
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"

	"pgsqlms/internal/crm"
	"pgsqlms/internal/pg/datadir"
	"pgsqlms/internal/pg/query"
	"pgsqlms/internal/pg/wal"
)

const size = 16 << 20

// Timeline 2 has begun in segment 6. diverged is the old primary's file of that segment.
const (
	old3, old4, old5 = "000000010000000000000003", "000000010000000000000004", "000000010000000000000005"
	diverged         = "000000010000000000000006"
	history          = "00000002.history"
	own6, own7       = "000000020000000000000006", "000000020000000000000007"
)

var second = segments{wal.History{Timeline: 1}.After(2, 6*size+100), size}

// filesOf returns the files for names that end with their marks.
func filesOf(marked ...string) (files []datadir.WALFile) {
	for _, name := range marked {
		f := datadir.WALFile{Name: name}
		for _, mark := range []datadir.ArchiveMark{datadir.ArchiveDone, datadir.ArchiveReady} {
			if plain, found := strings.CutSuffix(name, string(mark)); found {
				f = datadir.WALFile{Name: plain, Mark: mark}
			}
		}
		files = append(files, f)
	}
	return files
}

func primaryWith(marked ...string) *view {
	return &view{
		segments: second, archiving: query.Archiving{On: true, HasCommand: true}, primary: true, ownsArchive: true,
		end: wal.Position{Timeline: 2, LSN: 3 * size}, files: filesOf(marked...),
	}
}

func TestTheMarksShowTheEndOfTheArchive(t *testing.T) {
	for name, c := range map[string]struct {
		files []string
		end   wal.LSN
	}{
		"nothing yet":                  {nil, 0},
		"all":                          {[]string{old5 + ".done", history + ".done", own6 + ".done"}, 7 * size},
		"a history file is no segment": {[]string{history + ".done", own6 + ".ready"}, 6 * size},
		"the archive has never worked": {[]string{old4 + ".ready", old5 + ".ready"}, 4 * size},
		"a partial one holds nothing up": {
			[]string{old5 + ".done", diverged + ".partial.ready", own6 + ".done"}, 7 * size,
		},
		"of the last primary": {[]string{old3 + ".done", old4, history + ".done", own6 + ".done"}, 4 * size},
	} {
		assert.Equal(t, c.end, second.archivedByMarks(filesOf(c.files...)), name)
	}
	assert.Zero(t, second.archivedByMarks(filesOf(old5+".done", history+".ready")), "a history file waits")
	assert.Equal(t, []string{old4, old5}, pending(filesOf(old3+".done", old4, old5+".ready", own6+".ready"), 2))
}

func TestHowFarTheArchiveReaches(t *testing.T) {
	for name, c := range map[string]struct {
		stored    wal.Position
		published string
		end       wal.LSN
	}{
		"nothing is known":              {},
		"published":                     {wal.Position{Timeline: 1, LSN: 3 * size}, old4, 5 * size},
		"all nodes have restarted":      {wal.Position{Timeline: 1, LSN: 3 * size}, "", 3 * size},
		"a history file says nothing":   {wal.Position{}, history, 0},
		"past the end of its timeline":  {wal.Position{}, "000000010000000000000009", 6 * size},
		"on a timeline that was left":   {wal.Position{Timeline: 3, LSN: 9 * size}, "000000030000000000000009", 0},
		"on the primary's own timeline": {wal.Position{}, own7, 8 * size},
	} {
		assert.Equal(t, c.end, second.reachOfLatest(c.stored, map[string]string{"a": c.published}), name)
	}
}

func TestWhatANewPrimaryHolds(t *testing.T) {
	assert.EqualValues(t, 4*size, primaryWith(old4, old5).heldFrom())
	assert.EqualValues(t, 5*size, primaryWith(old3, old5).heldFrom())
	assert.EqualValues(t, 6*size, primaryWith(history).heldFrom(), "its own first segment need not be complete")
}

func TestOnlyALaterBackupClosesAGap(t *testing.T) {
	gap, isUsers := span{3 * size, 5 * size}, func(string) bool { return true }
	assert.True(t, primaryWith(old5+".00000028.backup.done").hasBackupAfter(gap, isUsers))
	assert.False(t, primaryWith(old5+".00000028.backup.ready").hasBackupAfter(gap, isUsers), "it has not ended")
	assert.False(t, primaryWith(old4+".00000028.backup.done", old5).hasBackupAfter(gap, isUsers))

	_, valid := second.rangeOf(crm.ArchiveGap{From: "000000010000000000000008", To: "000000030000000000000009"})
	assert.False(t, valid, "the cluster was restored to an earlier time")
}

func TestAStandbyThatLagsLeavesAGapAlone(t *testing.T) {
	v := primaryWith(old4, old5)
	v.primary = false
	assert.True(t, v.worksOn(crm.ArchiveGap{FoundOn: 2, From: old4, To: own6}))
	assert.False(t, v.worksOn(crm.ArchiveGap{FoundOn: 3, From: old4, To: "000000030000000000000009"}))
}

func TestWhenAKeptSegmentIsDue(t *testing.T) {
	v := primaryWith()
	assert.False(t, v.isDue(old4), "the primary may be archiving it")
	assert.True(t, v.isDue(diverged))
	v.end.LSN = 6 * size
	assert.False(t, v.isDue(old4), "the archive may not have worked since the promotion")
	v.end.LSN = 7 * size
	assert.True(t, v.isDue(old4))
	assert.False(t, v.isDue(own7))
	v.gaps = []crm.ArchiveGap{{FoundOn: 2, From: old4, To: old5}}
	assert.Equal(t, []string{old3, old5}, slices.DeleteFunc([]string{old3, old4, old5}, func(name string) bool {
		return !v.isDue(name)
	}))
}

func TestWhenAPrimaryNeedsTheBackfill(t *testing.T) {
	assert.True(t, primaryWith(old3+".ready").owesEarlierWAL())
	v := primaryWith(old3+".done", own6+".ready")
	assert.False(t, v.owesEarlierWAL())
	v.end.Timeline = 1
	assert.True(t, v.owesEarlierWAL(), "its marks are those of a standby")
}

func TestWhatAFullNodeKnowsToBeArchived(t *testing.T) {
	v := &fullView{view: *primaryWith(old3+".done", old4+".done", old5+".ready", own6+".done"), mode: "on"}
	known := func() (names []string) {
		for _, f := range v.files {
			if start, _ := v.start(f.Name); v.isKnownArchived(start) {
				names = append(names, f.Name)
			}
		}
		return names
	}
	v.end.LSN = 6 * size
	assert.Equal(t, []string{old3, old4}, known())
	v.gaps = []crm.ArchiveGap{{FoundOn: 2, From: old4, To: old5}}
	assert.Equal(t, []string{old3}, known())

	v.end.LSN, v.gaps = 7*size, []crm.ArchiveGap{{FoundOn: 3, From: own6, To: own7}}
	v.endAtLaterGaps()
	assert.Equal(t, []string{old3, old4}, known(), "the record lacks the primary that has noted the gap")
}

package archive

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"pgsqlms/internal/pg/datadir"
	"pgsqlms/internal/wal"
)

// Files of two timelines, in the order in which they are archived.
const (
	walFile3, walFile4, walFile5 = "000000010000000000000003", "000000010000000000000004", "000000010000000000000005"
	walHistory, walFileOwn       = "00000002.history", "000000020000000000000005"
)

func TestProgress(t *testing.T) {
	done := func(names ...string) (files []datadir.WALFile) {
		for _, name := range names {
			files = append(files, datadir.WALFile{Name: name, Mark: datadir.ArchiveDone})
		}
		return files
	}
	lacks := func(name string, mark datadir.ArchiveMark) []datadir.WALFile {
		return []datadir.WALFile{{Name: name, Mark: mark}}
	}
	join := func(parts ...[]datadir.WALFile) (files []datadir.WALFile) {
		for _, p := range parts {
			files = append(files, p...)
		}
		return files
	}
	for name, c := range map[string]struct {
		files   []datadir.WALFile
		last    string
		pending []string
	}{
		"nothing yet": {nil, "", nil},
		"all":         {done(walFile3, walHistory, walFileOwn), walFileOwn, nil},
		"its own is behind": {join(done(walFile3, walHistory), lacks(walFileOwn, datadir.ArchiveReady)),
			walHistory, nil},
		"of the last primary": {join(done(walFile3), lacks(walFile4, datadir.Unmarked), lacks(walFile5,
			datadir.ArchiveReady), done(walHistory, walFileOwn)), walFile3, []string{walFile4, walFile5}},
		"a partial one": {join(done(walFile3), lacks(walFile4+".partial", datadir.ArchiveReady),
			done(walHistory, walFileOwn)), walFile3, []string{walFile4 + ".partial"}},
		"a partial one that went": {done(walFile3, walFile4+".partial"), walFile3, nil},
	} {
		last, pending := progress(c.files, 2)
		assert.Equal(t, c.last, last, name)
		assert.Equal(t, c.pending, pending, name)
	}
	published := map[string]string{"a": walFile3, "b": walFile4, "c": "000000030000000000000009"}
	assert.Equal(t, walFile4, lastPublished(published,
		wal.History{Timeline: 4, Ancestors: []wal.Ancestor{{Timeline: 1, End: 1}}}), "c was on another history")
	assert.True(t, isArchiving(done(walFile3, walHistory), 2))
	assert.False(t, isArchiving(done(walFile3), 2), "a standby has marked it")
}

func TestWhatTheArchiveLacks(t *testing.T) {
	files := func(names ...string) (files []datadir.WALFile) {
		for _, name := range names {
			files = append(files, datadir.WALFile{Name: name})
		}
		return files
	}
	for name, c := range map[string]struct {
		last     string
		here     []datadir.WALFile
		from, to string
	}{
		"it is here":          {walFile3, files(walFile3, walFile5), "", ""},
		"the next one is":     {walFile3, files(walFile4, walFile5), "", ""},
		"the next one is not": {walFile3, files(walHistory, walFileOwn), walFile4, walFileOwn},
		"it is not known":     {"", files(walFile5), "", ""},
		"it is a history":     {walHistory, files(walFileOwn), "", ""},
		"only older ones are": {walFile5, files(walFile3), "", ""},
		"at the end of a 4 GB range": {"0000000100000000000000FF", files("000000020000000100000001"),
			"000000010000000100000000", "000000020000000100000001"},
	} {
		from, to := gap(c.last, c.here, 16<<20)
		assert.Equal(t, c.from, from, name)
		assert.Equal(t, c.to, to, name)
	}
}

package remote

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"pgsqlms/internal/pg/datadir"
	"pgsqlms/internal/pg/wal"
)

func TestStaleTargetTimeline(t *testing.T) {
	started := time.Unix(1000, 0)
	old := func(h wal.History) datadir.HistoryFile {
		return datadir.HistoryFile{History: h, Modified: started.Add(-time.Second)}
	}
	fetched := func(h wal.History) datadir.HistoryFile {
		return datadir.HistoryFile{History: h, Modified: started.Add(time.Second)}
	}
	first := wal.History{Timeline: 1}
	abandoned, third := first.After(2, 100), first.After(3, 100)
	fourth := third.After(4, 200)
	for name, c := range map[string]struct {
		files  []datadir.HistoryFile
		theirs wal.History
		want   wal.Timeline
	}{
		"its own aborted promotion": {[]datadir.HistoryFile{old(abandoned), fetched(third)}, third, 2},
		"another node's, fetched":   {[]datadir.HistoryFile{fetched(abandoned), fetched(third)}, third, 2},
		"two promotions have followed": {[]datadir.HistoryFile{old(abandoned), fetched(third), fetched(fourth)},
			fourth, 2},
		"started with the primary's file": {[]datadir.HistoryFile{old(abandoned), old(third)}, third, 0},
		"started with the file of an ancestor": {[]datadir.HistoryFile{old(abandoned), old(third), fetched(fourth)},
			fourth, 0},
		"a placeholder": {[]datadir.HistoryFile{fetched(wal.History{Timeline: 2}),
			fetched(third)}, third, 0},
		"a gap, which a restart does not pass": {[]datadir.HistoryFile{old(abandoned), fetched(fourth)}, fourth, 0},
	} {
		assert.Equal(t, c.want, StaleTargetTimeline(c.files, 1, started, c.theirs), name)
	}
}

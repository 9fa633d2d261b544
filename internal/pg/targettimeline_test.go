package pg

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"pgsqlms/internal/wal"
)

func TestStaleTargetTimeline(t *testing.T) {
	started := time.Unix(1000, 0)
	old := func(h wal.History) HistoryFile { return HistoryFile{History: h, Modified: started.Add(-time.Second)} }
	fetched := func(h wal.History) HistoryFile { return HistoryFile{History: h, Modified: started.Add(time.Second)} }
	first := wal.History{Timeline: 1}
	abandoned, third := first.After(2, 100), first.After(3, 100)
	fourth := third.After(4, 200)
	for name, c := range map[string]struct {
		files  []HistoryFile
		theirs wal.History
		want   wal.Timeline
	}{
		"its own aborted promotion":            {[]HistoryFile{old(abandoned), fetched(third)}, third, 2},
		"another node's, fetched":              {[]HistoryFile{fetched(abandoned), fetched(third)}, third, 2},
		"two promotions have followed":         {[]HistoryFile{old(abandoned), fetched(third), fetched(fourth)}, fourth, 2},
		"started with the primary's file":      {[]HistoryFile{old(abandoned), old(third)}, third, 0},
		"started with the file of an ancestor": {[]HistoryFile{old(abandoned), old(third), fetched(fourth)}, fourth, 0},
		"a placeholder":                        {[]HistoryFile{fetched(wal.History{Timeline: 2}), fetched(third)}, third, 0},
		"a gap, which a restart does not pass": {[]HistoryFile{old(abandoned), fetched(fourth)}, fourth, 0},
	} {
		assert.Equal(t, c.want, StaleTargetTimeline(c.files, 1, started, c.theirs), name)
	}
}

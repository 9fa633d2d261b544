package journal

import (
	"os"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/pg/wal"
)

var noon = time.Date(2026, 11, 21, 12, 0, 0, 0, time.UTC)

func entry(action string, after time.Duration) Entry {
	return Entry{Time: noon.Add(after), Took: 300 * time.Millisecond, Node: "n1", Action: action}
}

func actionsOf(entries []Entry) (names []string) {
	for _, e := range entries {
		names = append(names, e.Action)
	}
	return names
}

func read(t *testing.T, path string) []Entry {
	t.Helper()
	entries, err := Read(path, "")
	require.NoError(t, err)
	return entries
}

func TestJournal(t *testing.T) {
	path := Path(filepath.Join(t.TempDir(), "new"), "group/pgsqld")
	require.Empty(t, read(t, path))
	first := entry("promote", 0)
	first.EndOfWAL, first.Elected = &wal.Position{Timeline: 3, LSN: 0x1742430}, &Elected{
		Winner: "n1", Text: "n1 holds the most",
	}
	require.NoError(t, Append(path, first))
	require.NoError(t, Append(path, entry("demote", time.Minute)))
	require.Equal(t, []Entry{first, entry("demote", time.Minute)}, read(t, path))
	info, err := os.Stat(path)
	require.NoError(t, err)
	require.Equal(t, os.FileMode(0o600), info.Mode(), "what others hold is nobody's business but root's")
	require.NoError(t, Append(Path(filepath.Dir(path), "other"), entry("stop", 0)))
	require.Len(t, read(t, path), 2, "each resource has its own")
}

// A line that was cut by a loss of power costs nothing but itself.
func TestJournalAfterACut(t *testing.T) {
	path := Path(t.TempDir(), "pgsqld")
	require.NoError(t, Append(path, entry("start", 0)))
	f, err := os.OpenFile(path, os.O_APPEND|os.O_WRONLY, 0)
	require.NoError(t, err)
	_, err = f.WriteString(`{"time":"2026-11-21T12:00:00Z","action":"pro`)
	require.NoError(t, err)
	require.NoError(t, f.Close())
	require.NoError(t, Append(path, entry("stop", time.Minute)))
	require.Equal(t, []string{"start", "stop"}, actionsOf(read(t, path)))
}

func TestJournalIsBounded(t *testing.T) {
	path := Path(t.TempDir(), "pgsqld")
	const many = 3 * maxJournalBytes / 8000
	for n := range many {
		e := entry("promote", time.Duration(n)*time.Second)
		e.Text = strings.Repeat("x", 8000)
		require.NoError(t, Append(path, e))
	}
	size := int64(0)
	files, err := os.ReadDir(filepath.Dir(path))
	require.NoError(t, err)
	require.Len(t, files, 2)
	for _, f := range files {
		info, err := f.Info()
		require.NoError(t, err)
		size += info.Size()
	}
	require.Less(t, size, int64(2*(maxJournalBytes+maxEntryBytes)))
	entries := read(t, path)
	require.Greater(t, len(entries), many/3)
	for n := 1; n < len(entries); n++ {
		require.Equal(t, time.Second, entries[n].Time.Sub(entries[n-1].Time), "nothing is missing in between")
	}
	require.Equal(t, noon.Add((many-1)*time.Second), entries[len(entries)-1].Time.UTC())

	long := entry("promote", 0)
	long.Text = strings.Repeat("x", maxEntryBytes)
	require.Error(t, Append(path, long))
}

func TestJournalSideBySide(t *testing.T) {
	path := Path(t.TempDir(), "pgsqld")
	var writers sync.WaitGroup
	for n := range 20 {
		writers.Go(func() { assert.NoError(t, Append(path, entry("notify", time.Duration(n)*time.Second))) })
	}
	writers.Wait()
	require.Len(t, read(t, path), 20)
}

// What leads elsewhere is neither written nor read.
func TestJournalThatWasPlanted(t *testing.T) {
	path := Path(t.TempDir(), "pgsqld")
	elsewhere := filepath.Join(t.TempDir(), "elsewhere")
	require.NoError(t, os.WriteFile(elsewhere, nil, 0o600))
	require.NoError(t, os.Symlink(elsewhere, path))
	require.Error(t, Append(path, entry("start", 0)))
	_, err := Read(path, "")
	require.Error(t, err)
	require.NoError(t, os.Remove(path))
	require.NoError(t, syscall.Mkfifo(path, 0o600))
	require.Error(t, Append(path, entry("start", 0)))
	_, err = Read(path, "")
	require.ErrorContains(t, err, "not a regular file")
}

// An instance that Pacemaker leaves alone may fail for years.
func TestJournalOfAMonitorThatFailsOnAndOn(t *testing.T) {
	path := Path(t.TempDir(), "pgsqld")
	failing := func(after time.Duration, reason string) Entry {
		e := entry("monitor", after)
		e.Code, e.Reason, e.Text = 1, reason, reason
		return e
	}
	for n := range 100 {
		require.NoError(t, Append(path, failing(time.Duration(n)*time.Minute, "hung")))
	}
	require.Len(t, read(t, path), 2, "once an hour")
	require.NoError(t, Append(path, failing(100*time.Minute, "crashed")))
	require.NoError(t, Append(path, entry("stop", 100*time.Minute)))
	require.NoError(t, Append(path, failing(101*time.Minute, "crashed")))
	require.Len(t, read(t, path), 5)
}

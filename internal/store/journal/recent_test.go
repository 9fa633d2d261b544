package journal

import (
	"os"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func begun(action string, after time.Duration) Entry {
	return Entry{Time: noon.Add(after), Node: "n1", Action: action, Begun: true}
}

// An action writes when it begins and when it ends. One that did only the former was killed, or is
// under way.
func TestRecentEntries(t *testing.T) {
	recent, journal := RecentPath(t.TempDir(), "group/pgsqld"), Path(t.TempDir(), "group/pgsqld")
	for _, e := range []Entry{
		begun("demote", 0), entry("demote", 0),
		begun("promote", time.Minute),
		begun("promote", 2*time.Minute), entry("promote", 2*time.Minute),
		begun("notify", 3*time.Minute),
	} {
		require.NoError(t, Note(recent, e))
	}
	killed := Entry{Time: noon.Add(time.Minute), Took: time.Minute, Node: "n1", Action: "promote", Killed: true}
	want := []Entry{entry("demote", 0), killed, entry("promote", 2*time.Minute)}
	found, err := Read(journal, recent)
	require.NoError(t, err)
	require.Equal(t, want, found)

	// A monitor that stores them says that nothing is under way any more.
	require.False(t, ToStore(recent), "the role change may go on")
	long := time.Now().Add(-time.Minute)
	require.NoError(t, os.Chtimes(recent, long, long))
	require.True(t, ToStore(recent))
	require.NoError(t, Store(recent, journal))
	require.False(t, ToStore(recent))
	last := begun("notify", 3*time.Minute)
	last.Begun, last.Killed = false, true
	found, err = Read(journal, recent)
	require.NoError(t, err)
	require.Equal(t, append(want, last), found)
}

// The process that notes the scores runs beside an action, which is not over for that.
func TestActionBesideAnotherProcess(t *testing.T) {
	found := mergeEntries([]Entry{begun("demote", 0), entry(CauseAction, time.Second)}, false)
	require.Equal(t, []string{CauseAction}, actionsOf(found))
}

// A process that was ended while it stored them leaves them to the next one, and nothing is told twice.
func TestStoreThatWasBrokenOff(t *testing.T) {
	recent, journal := RecentPath(t.TempDir(), "pgsqld"), Path(t.TempDir(), "pgsqld")
	require.NoError(t, Note(recent, entry("stop", 0)))
	require.NoError(t, Note(recent, entry("start", time.Minute)))
	require.NoError(t, Append(journal, entry("stop", 0)))
	require.NoError(t, os.Rename(recent, movingPath(recent)))
	require.NoError(t, Note(recent, entry("promote", 2*time.Minute)))
	for range 2 {
		found, err := Read(journal, recent)
		require.NoError(t, err)
		require.Equal(t, []string{"stop", "start", "promote"}, actionsOf(found))
		require.NoError(t, Store(recent, journal))
	}
	require.NoFileExists(t, recent)
	require.NoFileExists(t, movingPath(recent))
}

// Nobody waits for a directory that somebody holds, and one process at a time stores.
func TestRecentEntriesThatAreHeld(t *testing.T) {
	recent := RecentPath(t.TempDir(), "pgsqld")
	require.NoError(t, Note(recent, entry("stop", 0)))
	hold := func(path string) func() {
		f, err := os.OpenFile(path, os.O_RDONLY, 0)
		require.NoError(t, err)
		require.NoError(t, syscall.Flock(int(f.Fd()), syscall.LOCK_EX))
		return func() { f.Close() }
	}
	release := hold(filepath.Dir(recent))
	began := time.Now()
	require.Error(t, Note(recent, entry("start", 0)))
	require.Less(t, time.Since(began), 10*time.Second)
	release()
	require.Eventually(t, func() bool {
		found, _ := readEntries(recent)
		return len(found) == 2
	}, time.Minute, time.Millisecond, "it goes on, if the action still lives")

	require.NoError(t, os.WriteFile(recent+".lock", nil, 0o600))
	release = hold(recent + ".lock")
	defer release()
	journal := Path(t.TempDir(), "pgsqld")
	require.NoError(t, Store(recent, journal))
	require.NoFileExists(t, journal)
	require.FileExists(t, recent)
}

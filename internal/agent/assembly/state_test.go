package assembly_test

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/agent/agenttest"
	"pgsqlms/internal/agent/assembly"
	"pgsqlms/internal/agent/state"
	"pgsqlms/internal/agent/system"
)

func TestStateSurvivesAnAction(t *testing.T) {
	a, _ := agenttest.New(nil)
	a.UseRunDir(t.TempDir())
	assert.Equal(t, assembly.ActionState{}, a.Remembered(), "none yet")
	m := assembly.ActionState{
		Scores: map[string]int{"n1": 1001}, Verified: time.Now().UTC().Round(0),
		Misses: 2, Restarted: 7,
	}
	a.Remember(func(now *assembly.ActionState) { *now = m })
	a.Next()
	m.CreatedAt = a.Remembered().CreatedAt
	assert.NotZero(t, m.CreatedAt)
	assert.Equal(t, m, a.Remembered())
	a.Forget()
	a.Killed()
	assert.Equal(t, assembly.ActionState{Restarted: 7, CreatedAt: m.CreatedAt},
		a.Remembered())
}

// The keys must not change: see docs/dev/upgrade.md.
func TestStateKeys(t *testing.T) {
	text := `{"lonely":true,"alone":1,"mute":2,"stood":3,"stands":4,"silent":5,"willing":6,"wasPrimary":true,"voted":true,
		"since":7,"promoting":"recovering","progressed":"2026-11-21T14:04:37Z","replays":"000000020000000000000001","moved":"2026-11-21T14:04:38Z",
		"began":"2026-11-21T14:04:39Z","leftOnce":8}`
	at := time.Date(2026, 11, 21, 14, 4, 37, 0, time.UTC)
	m := assembly.ActionState{
		NotStreaming: true, NoPrimaryCount: 1, NotStreamingCount: 2, LastReplayLSN: 3, SameReplayCount: 4,
		PrimaryUnreachableCount: 5, PrimaryAcceptsCount: 6,
		WasPrimary: true, Voted: true,
		RuleInForceAt: 7,
		Promoting:     "recovering", PromotingSince: at,
		ReplayFile: "000000020000000000000001", ReplayFileSince: at.Add(time.Second),
		ReplayFirstSeen:    at.Add(2 * time.Second),
		ReplayBytesAtFirst: 8,
	}
	f := stateFileIn(t.TempDir())
	require.NoError(t, os.WriteFile(f.Path, []byte(text), 0o600))
	assert.Equal(t, m, agenttest.ReadState(f))
	require.NoError(t, f.Replace(m))
	written, err := os.ReadFile(f.Path)
	require.NoError(t, err)
	assert.JSONEq(t, text, string(written))
}

func TestUnreadableStateFile(t *testing.T) {
	a, _ := agenttest.New(nil)
	a.Req.Instance = "a/b"
	a.UseRunDir(t.TempDir())
	assert.Equal(t, a.RunDir, filepath.Dir(a.StateFile().Path), "a resource's name is one part of the path")
	require.NoError(t, os.WriteFile(a.StateFile().Path, []byte("{"), 0o600))
	assert.Equal(t, assembly.ActionState{}, a.Remembered())
}

func TestUnwritableStateFile(t *testing.T) {
	a, _ := agenttest.New(nil)
	a.Remember(func(m *assembly.ActionState) { m.Misses = 1 })
	assert.Error(t, a.WriteState())
}

// A full file system has no room for a temporary file; a name that is too long for one simulates that. Unanswered
// monitors must still be counted.
func TestStateFileOnAFullFileSystem(t *testing.T) {
	a, _ := agenttest.New(nil)
	a.Req.Instance = strings.Repeat("r", 238)
	a.UseRunDir(t.TempDir())
	for _, misses := range []int{1, 12345, 3} {
		a.Remember(func(m *assembly.ActionState) { m.Misses = misses })
		if misses == 1 {
			require.Error(t, a.WriteState(), "no file yet, and no room for one")
			require.NoError(t, os.WriteFile(a.StateFile().Path, []byte(strings.Repeat(" ", 500)), 0o600))
		}
		require.NoError(t, a.WriteState())
		found := agenttest.ReadState(a.StateFile())
		assert.Equal(t, assembly.ActionState{Misses: misses, CreatedAt: found.CreatedAt},
			found)
	}
}

// In a directory that others can write to, only a regular file of our own is used.
func TestStateFilePlantedByOthers(t *testing.T) {
	dir := t.TempDir()
	f := stateFileIn(dir)
	theirs := filepath.Join(dir, "theirs")
	text := []byte(`{"misses":7}`)
	require.NoError(t, os.WriteFile(theirs, text, 0o600))
	plant := map[string]func() error{
		"link":      func() error { return os.Symlink(theirs, f.Path) },
		"hard link": func() error { return os.Link(theirs, f.Path) },
		"pipe":      func() error { return syscall.Mkfifo(f.Path, 0o600) },
		"directory": func() error { return os.Mkdir(f.Path, 0o700) },
	}
	if os.Geteuid() == 0 { // only root can create a file of another user
		plant["another user's"] = func() error {
			return errors.Join(os.WriteFile(f.Path, text, 0o644), os.Chown(f.Path, 4711, 4711))
		}
	}
	for name, plant := range plant {
		t.Run(name, func(t *testing.T) {
			require.NoError(t, plant())
			assert.Equal(t, assembly.ActionState{}, agenttest.ReadState(f))
			assert.Error(t, f.Overwrite(assembly.ActionState{}))
			found, err := os.ReadFile(theirs)
			require.NoError(t, err)
			assert.Equal(t, text, found)
			require.NoError(t, os.Remove(f.Path))
		})
	}
}

func TestWithinIgnoresTheFuture(t *testing.T) {
	assert.True(t, system.Within(agenttest.LocalHost, time.Now().Add(-time.Second), time.Minute))
	assert.False(t, system.Within(agenttest.LocalHost, time.Now().Add(-time.Hour), time.Minute))
	assert.False(t, system.Within(agenttest.LocalHost, time.Now().Add(time.Hour), time.Minute),
		"the clock was set back")
	assert.False(t, system.Within(agenttest.LocalHost, time.Time{}, time.Minute))
}

// Background processes write the state file concurrently with the monitors.
func TestStateOfConcurrentProcesses(t *testing.T) {
	one, _ := agenttest.New(nil)
	one.UseRunDir(t.TempDir())
	other, _ := agenttest.New(nil)
	other.UseRunDir(one.RunDir)
	one.Remember(func(m *assembly.ActionState) { m.Misses, m.Promoting = 1, "recovering" })
	one.SaveState()

	const older, newer = "serial=1 timeline=2 node=a from=1@0/1742110 sync=a:0", "serial=2 timeline=3 node=b " +
		"from=2@0/2742110 sync=b:0"
	other.Remember(func(m *assembly.ActionState) { m.Voted, m.Record = true, newer })
	one.Remember(func(m *assembly.ActionState) { m.Misses, m.Record = 2, older })
	other.SaveState()
	one.SaveState()
	assert.Equal(t, assembly.ActionState{
		Misses: 2, Promoting: "recovering",
		Voted: true, Record: newer,
		CreatedAt: other.Remembered().CreatedAt,
	}, agenttest.ReadState(one.StateFile()))
}

// A primary whose state file kept a deleted record would take itself for replaced.
func TestStateForgetsADeletedRecord(t *testing.T) {
	const older, newer = "serial=1 timeline=2 node=a from=1@0/1742110 sync=a:0", "serial=2 timeline=3 node=b " +
		"from=2@0/2742110 sync=b:0"
	one, _ := agenttest.New(nil)
	one.UseRunDir(t.TempDir())
	save := func(a *agenttest.Agent, record string) string {
		a.Remember(func(m *assembly.ActionState) { m.Record = record })
		a.SaveState()
		return agenttest.ReadState(a.StateFile()).Record
	}
	save(one, older)
	assert.Empty(t, save(one, ""))

	save(one, older)
	other, _ := agenttest.New(nil)
	other.UseRunDir(one.RunDir)
	save(other, newer)
	assert.Equal(t, newer, save(one, ""), "another process has seen a new one since")
}

func stateFileIn(dir string) state.File {
	a, _ := agenttest.New(nil)
	a.UseRunDir(dir)
	return a.StateFile()
}

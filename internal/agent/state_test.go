package agent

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

	"pgsqlms/internal/agent/judge"
	"pgsqlms/internal/agent/promotion"
	"pgsqlms/internal/agent/record"
	"pgsqlms/internal/agent/score"
	"pgsqlms/internal/agent/server"
	"pgsqlms/internal/agent/standby"
	"pgsqlms/internal/agent/state"
	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/agent/vote"
	"pgsqlms/internal/agent/vote/ballot"
)

func TestMemorySurvives(t *testing.T) {
	a, _ := newTestAgent(nil)
	a.useRunDir(t.TempDir())
	assert.Equal(t, actionState{}, a.remembered(), "none yet")
	m := actionState{scoreState: score.State{Scores: map[string]int{"n1": 1001}, Verified: time.Now().UTC().Round(0)}, judgeState: judge.State{Misses: 2}, standbyState: standby.State{Restarted: 7}}
	a.remember(func(now *actionState) { *now = m })
	a.next()
	assert.Equal(t, m, a.remembered())
	a.forget()
	a.killed()
	assert.Equal(t, actionState{standbyState: standby.State{Restarted: 7}}, a.remembered())
}

// During an upgrade agents of two versions take turns on a node.
func TestMemoryOfAnotherVersion(t *testing.T) {
	text := `{"lonely":true,"alone":1,"mute":2,"stood":3,"stands":4,"silent":5,"willing":6,"wasPrimary":true,"voted":true,
		"since":7,"promoting":"recovering","progressed":"2026-11-21T14:04:37Z","replays":"000000020000000000000001","moved":"2026-11-21T14:04:38Z",
		"began":"2026-11-21T14:04:39Z","leftOnce":8}`
	at := time.Date(2026, 11, 21, 14, 4, 37, 0, time.UTC)
	m := actionState{
		standbyState: standby.State{
			NotStreaming: true, NoPrimaryCount: 1, NotStreamingCount: 2, LastReplayLSN: 3, SameReplayCount: 4,
			PrimaryUnreachableCount: 5, PrimaryAcceptsCount: 6,
		},
		voteState: vote.State{WasPrimary: true}, ballotState: ballot.State{Voted: true}, recordState: record.State{RuleHeldAt: 7},
		promotionState: promotion.State{Promoting: "recovering", PromotingSince: at},
		serverState: server.State{
			Replays: "000000020000000000000001", ReplayFileSince: at.Add(time.Second), ReplayFirstSeen: at.Add(2 * time.Second), ReplayLeftFirst: 8,
		},
	}
	f := stateFileIn(t.TempDir())
	require.NoError(t, os.WriteFile(f.Path, []byte(text), 0o600))
	assert.Equal(t, m, readMemory(f))
	require.NoError(t, f.Replace(m))
	written, err := os.ReadFile(f.Path)
	require.NoError(t, err)
	assert.JSONEq(t, text, string(written))
}

func TestMemoryThatCannotBeRead(t *testing.T) {
	a, _ := newTestAgent(nil)
	a.req.Instance = "a/b"
	a.useRunDir(t.TempDir())
	assert.Equal(t, a.runDir, filepath.Dir(a.memoryFile().Path), "a resource's name is one part of the path")
	require.NoError(t, os.WriteFile(a.memoryFile().Path, []byte("{"), 0o600))
	assert.Equal(t, actionState{}, a.remembered())
}

func TestMemoryThatCannotBeWritten(t *testing.T) {
	a, _ := newTestAgent(nil)
	a.remember(func(m *actionState) { m.Misses = 1 })
	assert.Error(t, a.writeMemory())
}

// On a file system that is full no second file can be made; the name that is too long
// for one stands in for that. Monitors without an answer must still be counted.
func TestMemoryWithoutRoomForAnother(t *testing.T) {
	a, _ := newTestAgent(nil)
	a.req.Instance = strings.Repeat("r", 238)
	a.useRunDir(t.TempDir())
	for _, misses := range []int{1, 12345, 3} {
		a.remember(func(m *actionState) { m.Misses = misses })
		if misses == 1 {
			require.Error(t, a.writeMemory(), "no file yet, and no room for one")
			require.NoError(t, os.WriteFile(a.memoryFile().Path, []byte(strings.Repeat(" ", 500)), 0o600))
		}
		require.NoError(t, a.writeMemory())
		assert.Equal(t, actionState{judgeState: judge.State{Misses: misses}}, readMemory(a.memoryFile()))
	}
}

// Where others can write, nothing but a file of our own counts.
func TestMemoryPlantedByOthers(t *testing.T) {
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
	if os.Geteuid() == 0 { // who else could make a file of another's
		plant["another user's"] = func() error {
			return errors.Join(os.WriteFile(f.Path, text, 0o644), os.Chown(f.Path, 4711, 4711))
		}
	}
	for name, plant := range plant {
		t.Run(name, func(t *testing.T) {
			require.NoError(t, plant())
			assert.Equal(t, actionState{}, readMemory(f))
			assert.Error(t, f.Overwrite(actionState{}))
			found, err := os.ReadFile(theirs)
			require.NoError(t, err)
			assert.Equal(t, text, found)
			require.NoError(t, os.Remove(f.Path))
		})
	}
}

func TestWithinIgnoresTheFuture(t *testing.T) {
	assert.True(t, system.Within(localHost, time.Now().Add(-time.Second), time.Minute))
	assert.False(t, system.Within(localHost, time.Now().Add(-time.Hour), time.Minute))
	assert.False(t, system.Within(localHost, time.Now().Add(time.Hour), time.Minute), "the clock was set back")
	assert.False(t, system.Within(localHost, time.Time{}, time.Minute))
}

// The processes that an action leaves behind remember things beside the monitors.
func TestMemoryOfTwoAtATime(t *testing.T) {
	one, _ := newTestAgent(nil)
	one.useRunDir(t.TempDir())
	other, _ := newTestAgent(nil)
	other.useRunDir(one.runDir)
	one.remember(func(m *actionState) { m.Misses, m.Promoting = 1, "recovering" })
	one.keepMemory()

	const older, newer = "serial=1 timeline=2 node=a from=1@0/1742110 sync=a:0", "serial=2 timeline=3 node=b from=2@0/2742110 sync=b:0"
	other.remember(func(m *actionState) { m.Voted, m.Record = true, newer })
	one.remember(func(m *actionState) { m.Misses, m.Record = 2, older })
	other.keepMemory()
	one.keepMemory()
	assert.Equal(t, actionState{
		judgeState: judge.State{Misses: 2}, promotionState: promotion.State{Promoting: "recovering"},
		ballotState: ballot.State{Voted: true}, recordState: record.State{Record: newer},
	}, readMemory(one.memoryFile()))
}

func stateFileIn(dir string) state.File {
	a, _ := newTestAgent(nil)
	a.useRunDir(dir)
	return a.memoryFile()
}

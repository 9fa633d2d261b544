//go:build realpg

package agent

import (
	"context"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pgsqlms/internal/agent/agenttest"
	"pgsqlms/internal/agent/promotion"
	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/pg"
	"pgsqlms/internal/pg/restored"
)

// pausable is a standby with pause_restore_command, and without a primary. Its restore_command notes each call, hangs
// while the file "hold" exists, and copies from the instance's directory for sockets.
type pausable struct {
	agenttest.RealInstance
	t *testing.T
}

func startPausable(t *testing.T, down agenttest.RealInstance) pausable {
	a := pausable{down, t}
	a.UseRunDir(a.Conf.Host) // PostgreSQL's user must be able to see the file of the pause
	a.Conf.PauseRestoreCommand = true
	a.Configure(t, "wal_retrieve_retry_interval = '100ms'\nrestore_command = 'echo %f >>"+a.file("calls")+"; "+
		"if test -e "+a.file("hold")+"; then sleep 100 & echo $! >"+a.file("child")+"; wait; fi; "+
		"cp "+a.file("%f")+" %p'\n")
	require.NoError(t, a.Server.StartStandby(t.Context()))
	return a
}

func newPausable(t *testing.T) pausable {
	a := agenttest.RealAgent(t, "")
	a.Down(t, pg.Fast)
	return startPausable(t, a)
}

func (a pausable) file(name string) string { return filepath.Join(a.Conf.Host, name) }

func (a pausable) write(name string, content []byte) {
	require.NoError(a.t, os.WriteFile(a.file(name), content, 0o644))
}

func (a pausable) calls() []string {
	text, _ := os.ReadFile(a.file("calls"))
	return strings.Fields(string(text))
}

// hang returns when a call hangs. The function reports whether the program that this call has started is gone.
func (a pausable) hang() (hasEnded func() bool) {
	a.write("hold", nil)
	var pid int
	require.Eventually(a.t, func() bool {
		text, _ := os.ReadFile(a.file("child"))
		pid, _ = strconv.Atoi(strings.TrimSpace(string(text)))
		return pid != 0
	}, time.Minute, timing.PollInterval)
	return func() bool {
		stat, _ := os.ReadFile("/proc/" + strconv.Itoa(pid) + "/stat")
		return syscall.Kill(pid, 0) != nil || strings.Contains(string(stat), ") Z ")
	}
}

// pause returns when the pause has ended a call, so that no further one reaches the archive.
func (a pausable) pause() {
	hasEnded := a.hang()
	a.Server.PauseRestore()
	require.Eventually(a.t, hasEnded, time.Minute, timing.PollInterval)
	require.NoError(a.t, os.Remove(a.file("hold")))
}

// promote fails if the promotion has restarted the standby, and returns the new timeline.
func (a pausable) promote() string {
	ctx, cancel := context.WithTimeout(a.t.Context(), 50*time.Second)
	defer cancel()
	started := a.SQL(a.t, "SELECT pg_postmaster_start_time()")
	conn, err := a.DB.Connect(ctx)
	require.NoError(a.t, err)
	attempt := &promotion.Attempt{Conn: conn, MayRestart: true}
	defer attempt.Close()
	require.NoError(a.t, actionsOn(a.Parts).promoteServer(ctx, attempt))
	require.Equal(a.t, started, a.SQL(a.t, "SELECT pg_postmaster_start_time()"))
	return a.SQL(a.t, "SELECT left(pg_walfile_name(pg_current_wal_lsn()), 8)")
}

func TestRealPausedPromotionAsksTheArchiveForTwoFiles(t *testing.T) {
	a := newPausable(t)
	a.pause()
	before := len(a.calls())
	require.Equal(t, "00000002", a.promote())
	require.ElementsMatch(t, []string{"00000002.history", "000000010000000000000001"}, a.calls()[before:])
}

// notifyOfSwitchover is the notification before a switchover from a to this node.
func (a pausable) notifyOfSwitchover() {
	agenttest.NextAction(a.Agent, "notify", "master_uname=a", "demote_uname=a", "promote_uname=b")
	_ = actionsOn(a.Parts).beforeDemote(a.t.Context()) // there is no record to vote by
}

func TestRealSwitchoverAsksTheArchiveBeforeTheDemotion(t *testing.T) {
	a := newPausable(t)
	a.pause()
	before := len(a.calls())
	a.notifyOfSwitchover()
	require.Equal(t, []string{"00000002.history"}, a.calls()[before:])
	require.Equal(t, "00000002", a.promote())
	require.Len(t, a.calls(), before+1, "the promotion does not ask again")
}

func TestRealSwitchoverAvoidsATimelineOfTheArchive(t *testing.T) {
	for name, early := range map[string]bool{"before the demotion": true, "after a cancelled switchover": false} {
		t.Run(name, func(t *testing.T) {
			a := newPausable(t)
			a.pause()
			a.notifyOfSwitchover()
			a.write("00000002.history", []byte("1\t0/1000000\tno recovery target specified\n"))
			if early {
				a.notifyOfSwitchover()
			} else {
				a.Server.PauseRestore()
			}
			require.Equal(t, "00000003", a.promote())
		})
	}
}

// The old primary of a failover may have archived more WAL, and a second primary the history file of its timeline.
func TestRealOnlyASwitchoverUsesTheEarlyAnswer(t *testing.T) {
	for name, primaries := range map[string]string{"failover": "", "two primaries": "a c"} {
		t.Run(name, func(t *testing.T) {
			a := newPausable(t)
			a.pause()
			a.notifyOfSwitchover()
			before := len(a.calls())
			agenttest.NextAction(a.Agent, "promote", "master_uname="+primaries, "demote_uname="+primaries,
				"promote_uname=b")
			require.Equal(t, "00000002", a.promote())
			require.Len(t, a.calls(), before+2)
		})
	}
}

func TestRealPromotionThatSkipsATimelineAsksTheArchiveItself(t *testing.T) {
	a := newPausable(t)
	a.pause()
	require.NoError(t, a.DB.SkipTimeline(t.Context(), 2))
	a.write("00000003.history", []byte("1\t0/1000000\tno recovery target specified\n"))
	require.Equal(t, "00000004", a.promote())
}

func TestRealFilterKeepsTheCommandAfterAMistakeInTheFiles(t *testing.T) {
	a := newPausable(t)
	a.pause()
	a.Configure(t, "no such syntax = = \n")
	a.write("00000002.history", []byte("1\t0/1000000\tno recovery target specified\n"))
	require.Equal(t, "00000003", a.promote())
}

func TestRealPausedPromotionAvoidsATimelineOfTheArchive(t *testing.T) {
	a := newPausable(t)
	a.pause()
	a.write("00000002.history", []byte("1\t0/1000000\tno recovery target specified\n"))
	require.Equal(t, "00000003", a.promote())
}

// Replication is asynchronous, and only the archive has the last commit.
func TestRealPausedPromotionReplaysWhatOnlyTheArchiveHas(t *testing.T) {
	primary, standby := streamingPair(t)
	standby.Down(t, pg.Fast)
	standby.Configure(t, "primary_conninfo = ''\n")
	a := startPausable(t, standby)
	a.pause()
	primary.SQL(t, "INSERT INTO job VALUES (1)")
	name := primary.SQL(t, "SELECT pg_walfile_name(pg_switch_wal())")
	segment, err := os.ReadFile(filepath.Join(primary.Conf.DataDir, "pg_wal", name))
	require.NoError(t, err)
	a.write(name, segment)
	a.promote()
	require.Equal(t, "1", a.SQL(t, "SELECT count(*) FROM job"))
}

func TestRealPromotionPausesAnArchiveThatHangs(t *testing.T) {
	t.Run("paused before", func(t *testing.T) {
		a := newPausable(t)
		a.pause()
		a.write("hold", nil)
		require.Equal(t, "00000002", a.promote())
	})
	t.Run("not paused before", func(t *testing.T) {
		a := newPausable(t)
		a.hang()
		require.Equal(t, "00000002", a.promote())
	})
}

func TestRealStartPausesAnArchiveThatHangs(t *testing.T) {
	a := newPausable(t)
	hasEnded := a.hang()
	a.Down(t, pg.Fast)
	require.Eventually(t, hasEnded, time.Minute, timing.PollInterval, "a shutdown ends all programs of the call")
	require.NoError(t, a.Server.StartStandby(t.Context()))
	require.True(t, restored.Hook.Is(a.SQL(t, "SHOW restore_command")), "it is not restarted without the command")

	require.NoError(t, os.Remove(a.file("hold")))
	before := len(a.calls())
	a.Server.ResumeRestore()
	require.Eventually(t, func() bool { return len(a.calls()) > before }, time.Minute, timing.PollInterval)
}

// A restored backup needs the archive.
func TestRealStartEndsAPause(t *testing.T) {
	a := newPausable(t)
	a.pause()
	a.Down(t, pg.Fast)
	_, err := actionsOn(a.Parts).startStopped(t.Context())
	require.NoError(t, err)
	require.False(t, a.Server.MayRestoreBePaused())
}

func TestRealPauseEndsWithoutAnAgent(t *testing.T) {
	a := newPausable(t)
	a.pause()
	before, end := len(a.calls()), time.Now()
	require.NoError(t, os.Chtimes(a.Dir.Path(".restore-paused"), end, end))
	require.Eventually(t, func() bool { return len(a.calls()) > before }, time.Minute, timing.PollInterval)
}

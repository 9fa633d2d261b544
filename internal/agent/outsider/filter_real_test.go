//go:build realpg

package outsider_test

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"testing"
	"time"
	"unsafe"

	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"

	"pgsqlms/internal/agent/agenttest"
	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/pg"
	"pgsqlms/internal/pg/restored"
	"pgsqlms/internal/sys/runner"
)

// TestMain lets PostgreSQL run this program as the filter.
func TestMain(m *testing.M) {
	if code, asked := system.FilterRestore(context.Background(), os.Args[1:], os.Stderr); asked {
		os.Exit(code)
	}
	os.Exit(m.Run())
}

// A standby that has lost its primary is given a partial segment that is shorter than its own. Only with outsiders
// does the filter withhold it. Otherwise the standby replaces its file, as it does without a filter.
func TestRealFilter(t *testing.T) {
	for _, outsiders := range [][]string{nil, {"barman"}} {
		t.Run(fmt.Sprint(outsiders), func(t *testing.T) {
			a := agenttest.RealAgent(t, "")
			a.Down(t, pg.Fast)
			b := a.Copied(t)
			require.NoError(t, a.Server.StartStandby(t.Context()))
			a.Promoted(t)
			b.Conf.SyncOutsiders, b.Conf.PauseRestoreCommand = outsiders, true
			b.Configure(t,
				fmt.Sprintf("primary_conninfo = 'host=%[1]s user=postgres'\nwal_retrieve_retry_interval = '100ms'\n"+
					"restore_command = 'cp %[1]s/%%f %%p && echo >>%[1]s/delivered'\n", a.Conf.Host))
			require.NoError(t, b.Server.StartStandby(t.Context()))
			write := func(table string) {
				a.SQL(t, "CREATE TABLE "+table+" ()")
				require.Eventually(t, func() bool {
					return b.SQL(t, "SELECT to_regclass('"+table+"')") == table
				}, time.Minute, timing.PollInterval)
			}
			write("early")
			name := a.SQL(t, "SELECT pg_walfile_name(pg_current_wal_lsn())")
			stale, err := os.ReadFile(filepath.Join(a.Conf.DataDir, "pg_wal", name))
			require.NoError(t, err)
			write("late")
			require.NoError(t, os.WriteFile(filepath.Join(a.Conf.Host, name), stale, 0o644))

			a.Down(t, pg.Immediate)
			require.Eventually(t, func() bool {
				lines, _ := os.ReadFile(filepath.Join(a.Conf.Host, "delivered"))
				return len(lines) > 1
			}, time.Minute, timing.PollInterval)
			b.Down(t, pg.Fast) // the file is missing for a moment each time that it is replaced
			own, err := os.ReadFile(filepath.Join(b.Conf.DataDir, "pg_wal", name))
			require.NoError(t, err)
			require.Equal(t, outsiders == nil, string(own) == string(stale), "the standby's file was replaced")
		})
	}
}

// startConfined starts a standby with the filter, in a process to which a system call is denied as SELinux does it.
func startConfined(t *testing.T, a agenttest.RealInstance, denied uint32) {
	t.Helper()
	options := restored.FilterOptions{PauseFile: filepath.Join(a.Conf.Host, "paused"), PassesPartial: true}
	filter, err := options.Command()
	require.NoError(t, err)
	log, err := os.OpenFile(a.Conf.LogPath, os.O_WRONLY|os.O_APPEND|os.O_CREATE, 0o644)
	require.NoError(t, err)
	defer log.Close()
	rules := []unix.SockFilter{
		{Code: unix.BPF_LD | unix.BPF_W | unix.BPF_ABS},
		{Code: unix.BPF_JMP | unix.BPF_JEQ, K: denied, Jf: 1},
		{Code: unix.BPF_RET, K: unix.SECCOMP_RET_ERRNO | uint32(unix.EACCES)},
		{Code: unix.BPF_RET, K: unix.SECCOMP_RET_ALLOW},
	}
	started := make(chan error)
	go func() {
		runtime.LockOSThread() // the thread ends with this goroutine, and its rules with it
		program := unix.SockFprog{Len: uint16(len(rules)), Filter: &rules[0]}
		_, _, errno := unix.Syscall(unix.SYS_SECCOMP, unix.SECCOMP_SET_MODE_FILTER, 0,
			uintptr(unsafe.Pointer(&program)))
		if errno != 0 {
			started <- errno
			return
		}
		_, err := runner.Start(t.Context(), runner.Cmd{
			Path: filepath.Join(a.Conf.BinDir, "postgres"), User: &a.Conf.User, Stderr: log,
			Args: []string{"-D", a.Conf.DataDir, "-c", "restore_command=" + filter},
		})
		started <- err
	}()
	require.NoError(t, <-started)
	require.Eventually(t, func() bool {
		_, err := a.Server.AwaitStatus(t.Context())
		return err == nil
	}, time.Minute, timing.ConnectInterval)
}

func tryFilter(t *testing.T, a agenttest.RealInstance) (filtered bool, err error) {
	return restored.TryFilter(t.Context(), pg.New(a.Conf.Instance()))
}

// SELinux denies setpgid to the PostgreSQL of Enterprise Linux.
func TestRealFilterWithoutSetpgid(t *testing.T) {
	a := agenttest.RealAgent(t, "")
	a.Down(t, pg.Fast)
	b := a.Copied(t)
	a.Configure(t, "archive_mode = on\narchive_command = 'cp %p "+a.Conf.Host+"/%f'\n")
	require.NoError(t, a.Server.StartStandby(t.Context()))
	a.Promoted(t)
	a.SQL(t, "CREATE TABLE archived ()")
	a.SQL(t, "SELECT pg_switch_wal()")

	b.Configure(t, "wal_retrieve_retry_interval = '100ms'\nrestore_command = 'cp "+a.Conf.Host+"/%f %p'\n")
	startConfined(t, b, unix.SYS_SETPGID)
	filtered, err := tryFilter(t, b)
	require.NoError(t, err)
	require.True(t, filtered)
	b.AwaitSQL(t, "SELECT to_regclass('archived')", "archived")
}

func TestRealTrialOfTheFilter(t *testing.T) {
	a := agenttest.RealAgent(t, "")
	filtered, err := tryFilter(t, a)
	require.NoError(t, err)
	require.False(t, filtered)

	a.Down(t, pg.Fast)
	startConfined(t, a, unix.SYS_SETPGID)
	for line, want := range map[string]error{
		"": nil, "exit 1": nil, "exit 74": nil, "sleep 600": nil,
		"/nowhere/wal-g %f %p": restored.ErrFilterFails, "/etc/passwd %f %p": restored.ErrFilterFails,
	} {
		a.Configure(t, "restore_command = '"+line+"'\n")
		_, err = tryFilter(t, a)
		require.Equal(t, want, err, line)
	}

	a.Down(t, pg.Immediate)
	a.Configure(t, "restore_command = 'exit 1'\n")
	startConfined(t, a, unix.SYS_EVENTFD2) // which Go's runtime needs, and PostgreSQL does not
	_, err = tryFilter(t, a)
	require.ErrorIs(t, err, restored.ErrFilterFails, "only a child of the server has its limits")
}

// PostgreSQL would shut the standby down for this exit code.
func TestRealFilterLogsAFatalExitCode(t *testing.T) {
	a := agenttest.RealAgent(t, "")
	a.Down(t, pg.Fast)
	a.Configure(t, "restore_command = 'exit 255'\n")
	a.Conf.PauseRestoreCommand = true
	require.NoError(t, a.Server.StartStandby(t.Context()))
	log, err := os.ReadFile(a.Conf.LogPath)
	require.NoError(t, err)
	require.Contains(t, string(log), "is not restored: restore_command has exited with 255")
	require.Equal(t, "t", a.SQL(t, "SELECT pg_is_in_recovery()"))
}

func TestRealAMissingFileMustGiveOne(t *testing.T) {
	a := agenttest.RealAgent(t, "")
	for line, suits := range map[string]bool{"exit 1": true, "exit 74": false, "touch %p": false} {
		a.Configure(t, "restore_command = '"+line+"'\n")
		archive, err := restored.Open(t.Context(), pg.New(a.Conf.Instance()))
		require.NoError(t, err)
		require.Equal(t, suits, archive.CheckAbsent(t.Context()) == nil, line)
	}
}

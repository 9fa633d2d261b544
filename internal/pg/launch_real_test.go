//go:build realpg

package pg

import (
	"context"
	"errors"
	"os"
	"strconv"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pgsqlms/internal/pg/datadir"
	"pgsqlms/internal/pg/pgtest"
	"pgsqlms/internal/pg/safefile"
	"pgsqlms/internal/pg/wal"
)

// The server outlives the context it was launched with, has a session of its
// own, and holds none of our files but its log.
func TestRealLaunchedServerIsOnItsOwn(t *testing.T) {
	s := newPrimary(t)
	ctx, cancel := context.WithCancel(t.Context())
	t.Setenv("OCF_RESKEY_x", "the agent's")
	launched, err := s.Launch(ctx)
	require.NoError(t, err)
	cancel()
	s.wait("it takes connections", func() bool { return s.PostmasterStatus() == StatusReady })
	session, _, e := syscall.RawSyscall(syscall.SYS_GETSID, uintptr(launched.Pid()), 0, 0)
	require.Zero(t, e)
	require.Equal(t, launched.Pid(), int(session))
	for fd, want := range map[string]string{"0": "/dev/null", "1": s.file("log"), "2": s.file("log")} {
		link, err := os.Readlink("/proc/" + itoa(launched.Pid()) + "/fd/" + fd)
		require.NoError(t, err)
		require.Equal(t, want, link)
	}
	environment, err := os.ReadFile("/proc/" + itoa(launched.Pid()) + "/environ")
	require.NoError(t, err)
	require.NotContains(t, string(environment), "OCF_")
	info, err := os.Stat(s.file("log"))
	require.NoError(t, err)
	require.Equal(t, here.User.UID, info.Sys().(*syscall.Stat_t).Uid)
	ended, _ := launched.Exited()
	require.False(t, ended)
	s.stop(Fast)
	<-launched.Done()
	ended, how := launched.Exited()
	require.True(t, ended)
	require.NoError(t, how)
}

func itoa(n int) string { return strconv.Itoa(n) }

// A launched server is visible at every moment; otherwise a stop at that moment would report success. Before it has
// written postmaster.pid it may look like an orphan.
func TestRealLaunchedServerIsSeenAtOnce(t *testing.T) {
	for range 20 {
		s := newPrimary(t)
		launched, err := s.Launch(t.Context())
		require.NoError(t, err)
		require.Equal(t, launched.Pid(), s.processes().Postmaster)
		s.stop(Kill)
	}
}

// The exit of a server that fails to start is seen at once.
func TestRealLaunchedServerGivesUp(t *testing.T) {
	s := newPrimary(t)
	s.configure("no_such_setting = 1")
	launched, err := s.Launch(t.Context())
	require.NoError(t, err)
	select {
	case <-launched.Done():
	case <-time.After(pgtest.Patience):
		t.Fatal("it did not end")
	}
	ended, how := launched.Exited()
	require.True(t, ended)
	require.ErrorContains(t, how, `unrecognized configuration parameter "no_such_setting"`)
	require.ErrorContains(t, errors.Unwrap(how), "exited with code 1")
	log, err := os.ReadFile(s.file("log"))
	require.NoError(t, err)
	require.Contains(t, string(log), "no_such_setting")
	_, err = s.Settings(t.Context(), "port")
	require.ErrorContains(t, err, "configuration file")
	t.Log(err)
}

// The error is found although the logging collector writes it after the postmaster's exit. If it takes too long, its
// file is read as it is, unless it is that of an earlier start.
func TestRealExitReasonWaitsForTheLoggingCollector(t *testing.T) {
	s := newPrimary(t)
	trigger := s.file("fail")
	s.configure("logging_collector = on", "log_filename = 'server.log'", "wal_retrieve_retry_interval = 20ms",
		"restore_command = 'test -e "+trigger+" && exit 127; exit 1'") // 127 is fatal for the startup process
	require.NoError(t, s.SetStandby(t.Context()))
	launched, err := s.Launch(t.Context())
	require.NoError(t, err)
	s.wait("it takes connections", func() bool { return s.PostmasterStatus() == StatusReady })
	var collector int
	s.wait("the collector has its title", func() bool {
		collector = max(s.titled("logger"), s.titled("syslogger"))
		return collector != 0
	})
	s.freeze(collector)
	log, err := os.OpenFile(s.data("log/server.log"), os.O_APPEND|os.O_WRONLY, 0)
	require.NoError(t, err)
	_, err = log.WriteString("LOG:  starting PostgreSQL\nFATAL:  the error in the file\n")
	require.NoError(t, errors.Join(err, log.Close()))
	require.NoError(t, os.WriteFile(trigger, nil, 0o644))
	s.wait("the postmaster exits", func() bool { ended, _ := launched.process.Exited(); return ended })

	_, how := launched.Exited()
	require.EqualError(t, how, "the error in the file", "written since the launch")
	require.NoError(t, os.Chtimes(log.Name(), time.Time{}, launched.began.Add(-time.Minute)))
	_, how = launched.Exited()
	require.EqualError(t, how, "exited with code 1", "written before the launch")

	launched.logWait = pgtest.Patience
	time.AfterFunc(collectorWait/20, func() { _ = syscall.Kill(collector, syscall.SIGCONT) })
	_, how = launched.Exited()
	require.ErrorContains(t, how, "could not restore file")
}

// A process that looks like a postmaster may be a collector that has not set its title yet.
func TestRealAwaitCollectorCountsEveryProcess(t *testing.T) {
	s := newPrimary(t).start()
	launched := &Launched{instance: s.Instance, logWait: collectorWait / 20}
	require.False(t, launched.awaitCollector())
	s.stop(Fast)
	launched.logWait = pgtest.Patience
	require.True(t, launched.awaitCollector())
}

func TestRealLaunchWithoutAProgram(t *testing.T) {
	s := newPrimary(t)
	s.cfg.BinDir = "/nowhere"
	_, err := s.Launch(t.Context())
	require.ErrorIs(t, err, os.ErrNotExist)
	require.NoError(t, s.Shutdown(t.Context(), Fast))
	require.Error(t, s.Promote(t.Context()))
	_, err = s.Control(t.Context())
	require.Error(t, err)
}

// start_opts reach the server unchanged, without a shell.
func TestRealStartOpts(t *testing.T) {
	s := newPrimary(t)
	trap := s.file("trap")
	require.NoError(t, os.Rename(s.data("postgresql.conf"), s.file("my conf")))
	s.cfg.StartOpts = `-c config_file='` + s.file("my conf") + `' -c cluster_name='$(touch ` + trap +
		`)' -c "log_line_prefix=%p \"x\" " -c listen_addresses=`
	values, err := s.Settings(t.Context(), "config_file", "cluster_name", "log_line_prefix", "max_connections")
	require.NoError(t, err)
	require.Equal(t, map[string]string{
		"config_file": s.file("my conf"), "cluster_name": "$(touch " + trap + ")",
		"log_line_prefix": `%p "x" `, "max_connections": "100",
	}, values)
	s.start()
	require.Equal(t, "$(touch "+trap+")", s.sql("SHOW cluster_name"))
	require.Equal(t, `%p "x" `, s.sql("SHOW log_line_prefix"))
	require.NoFileExists(t, trap)
	require.NoError(t, s.Reload(t.Context()))
	s.stop(Fast)

	s.cfg.StartOpts = "-c cluster_name=$(touch " + trap + ")"
	_, err = s.Launch(t.Context())
	require.ErrorContains(t, err, "start_opts")
	_, err = s.Settings(t.Context(), "port")
	require.ErrorContains(t, err, "start_opts")
	require.NoFileExists(t, trap)
}

// A configuration directory apart from the data, as Debian has it.
func TestRealConfigurationApart(t *testing.T) {
	s := newPrimary(t, func(c *Config) { c.DataDir = c.PGData })
	require.NoError(t, os.Mkdir(s.file("conf"), 0o755))
	for _, name := range []string{"postgresql.conf", "pg_hba.conf", "pg_ident.conf"} {
		require.NoError(t, os.Rename(s.data(name), s.file("conf/"+name)))
	}
	f, err := os.OpenFile(s.file("conf/postgresql.conf"), os.O_APPEND|os.O_WRONLY, 0)
	require.NoError(t, err)
	_, err = f.WriteString("data_directory = '" + s.file("data") + "'\n")
	require.NoError(t, err)
	require.NoError(t, f.Close())
	s.cfg.PGData = s.file("conf")
	require.NoError(t, s.CheckDataDir())
	s.start()
	require.False(t, s.status().InRecovery)
	s.stop(Fast)
	require.NoError(t, s.SetStandby(t.Context()))
	s.start()
	require.True(t, s.status().InRecovery)
	require.NoError(t, s.Promote(t.Context()))
	s.wait("promoted", func() bool { return !s.status().InRecovery })
	there, err := s.StandbySignal()
	require.NoError(t, err)
	require.False(t, there, "the server removes it")
}

func TestRealPlantedLog(t *testing.T) {
	s := newPrimary(t)
	for what, plant := range plantings(t, s.file("log")) {
		require.NoError(t, os.RemoveAll(s.file("log")))
		plant()
		_, err := s.Launch(t.Context())
		require.ErrorIs(t, err, safefile.ErrNotRegular, what)
	}
	require.NoError(t, os.RemoveAll(s.file("log")))
	s.cfg.LogPath = ""
	s.start()
}

// A crashed primary starts as a standby after replaying its own WAL, and pg_control shows each state.
func TestRealStatesOfALife(t *testing.T) {
	s := newPrimary(t)
	require.Equal(t, datadir.StateShutDown, s.state())
	s.start()
	require.Equal(t, datadir.StateInProduction, s.state())
	s.write()
	s.stop(Immediate)
	require.Equal(t, datadir.StateInProduction, s.state(), "crashed")
	require.NoError(t, s.SetStandby(t.Context()))
	s.start()
	require.True(t, s.status().InRecovery)
	require.Equal(t, datadir.StateArchiveRecovery, s.state())
	p := s.position()
	require.Greater(t, p.LSN, must(s.Control(t.Context())).Checkpoint)
	s.stop(Fast)
	require.Equal(t, datadir.StateShutDownRecovery, s.state())
	s.start()
	require.NoError(t, s.Promote(t.Context()))
	s.wait("promoted", func() bool { return !s.status().InRecovery })
	s.wait("pg_control says so", func() bool { return s.state() == datadir.StateInProduction })
	s.stop(Fast)
	require.Equal(t, datadir.StateShutDown, s.state())
	control := must(s.Control(t.Context()))
	require.Equal(t, wal.Timeline(2), control.Timeline)
	require.Error(t, s.Promote(t.Context()), "nothing runs")
	t.Logf("%+v", control)
}

// Promoting a primary is not an error: an earlier caller's promotion may have finished.
func TestRealPromoteAPrimary(t *testing.T) {
	s := newPrimary(t).start()
	require.NoError(t, s.Promote(t.Context()))
	require.Equal(t, wal.Timeline(1), s.status().Current.Timeline)
	require.NoFileExists(t, s.data("promote"))
	s.stop(Fast)
	require.Error(t, s.Promote(t.Context()), "nothing runs")
}

func TestRealShutdownModes(t *testing.T) {
	for mode, want := range map[ShutdownMode]datadir.State{
		Fast: datadir.StateShutDown, Immediate: datadir.StateInProduction, Kill: datadir.StateInProduction,
	} {
		s := newPrimary(t).start()
		s.open() // a session does not hold it up
		s.stop(mode)
		require.Equal(t, want, s.state(), mode)
		require.NoError(t, s.Shutdown(t.Context(), mode), "again")
	}
	s := newPrimary(t)
	require.Error(t, s.Shutdown(t.Context(), "smart"))
	require.Error(t, s.Reload(t.Context()))
}

func TestRealLaunchCreatesTheStatsDirectory(t *testing.T) {
	s := newPrimary(t)
	if here.Major >= statsInMemoryMajor { // stands in for an older one
		s.plant("PG_VERSION", "14\n")
		s.cfg.BinDir = s.dir
		require.NoError(t, os.WriteFile(s.file("postgres"), []byte("#!/bin/sh\necho "+s.file("run/stats")), 0o755))
	}
	s.configure("stats_temp_directory = '" + s.file("run/stats") + "'")
	require.NoError(t, os.Mkdir(s.file("run"), 0o755))
	launch := func() []error {
		launched := must(s.Launch(t.Context()))
		s.wait("it has ended", func() bool {
			_ = s.Shutdown(t.Context(), Fast) // it may not run yet
			ended, _ := launched.Exited()
			return ended
		})
		return launched.Unapplied()
	}
	require.ErrorIs(t, errors.Join(launch()...), os.ErrPermission, "root does not create it, and the start goes on")
	s.own(s.file("run"))
	require.Empty(t, launch())
	require.DirExists(t, s.file("run/stats"))
}

package judge

import (
	"context"
	"io/fs"
	"syscall"
	"testing"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/stretchr/testify/assert"

	"pgsqlms/internal/agent/reason"
	"pgsqlms/internal/ocf"
	"pgsqlms/internal/pg"
	"pgsqlms/internal/pg/datadir"
	"pgsqlms/internal/sys/runner"
)

func serverError(code, message string) error {
	return &pgconn.PgError{Severity: "FATAL", Code: code, Message: message}
}

// The monitor's decision table for an instance that did not answer.
func TestJudge(t *testing.T) {
	full := serverError("53300", "sorry, too many clients already")
	starting := serverError("57P03", "the database system is starting up")
	slow := context.DeadlineExceeded
	alive := pg.Processes{Postmaster: 42}
	single := pg.Processes{Postmaster: 42, SingleUser: true}
	unreadable := datadir.ErrControlUnreadable
	noData := reason.DataDir.Because(datadir.ErrVersionMissing)
	noPrograms := reason.Binaries.Because(datadir.ErrBinary, "/bin")
	cases := map[string]struct {
		observation Observation
		code        ocf.ExitCode
		warns       bool
	}{
		"primary, nothing answers in time": {Observation{queryErr: full, processes: alive, controlErr: slow},
			ocf.RunningPromoted, true},
		"standby, nothing answers in time": {Observation{queryErr: full, processes: alive, controlErr: slow,
			standby: true}, ocf.Success, true},
		"stopped, pg_control not read in time": {Observation{controlErr: slow}, ocf.ErrGeneric, false},
		"stopped, pg_controldata was killed":   {Observation{controlErr: runner.ErrNotRun}, ocf.ErrGeneric, false},
		"no data directory": {
			Observation{controlErr: unreadable, installErr: datadir.ErrDataDirMissing}, ocf.NotRunning, false,
		},
		"empty data directory": {Observation{controlErr: unreadable, installErr: noData},
			ocf.ErrArgs, false},
		"probe, empty": {Observation{probe: true, controlErr: unreadable,
			installErr: noData}, ocf.NotRunning, false},
		"no programs": {Observation{controlErr: unreadable, installErr: noPrograms},
			ocf.ErrInstalled, false},
		"probe, no programs": {Observation{probe: true, controlErr: unreadable,
			installErr: noPrograms}, ocf.NotRunning, false},
		"wrong owner": {
			Observation{controlErr: unreadable, installErr: reason.DataDirPerm.With()}, ocf.ErrPerm, false,
		},
		"data directory removed under the server": {Observation{queryErr: slow, processes: alive,
			controlErr: unreadable, installErr: datadir.ErrDataDirMissing}, ocf.ErrGeneric, false},

		"probe, a rejoin recovers": {Observation{probe: true, rejoining: true, processes: single,
			control: inState(datadir.StateCrashRecovery)}, ocf.NotRunning, false},
		"probe, a rejoin has recovered": {Observation{probe: true, rejoining: true, processes: single,
			control: inState(datadir.StateInProduction)}, ocf.NotRunning, false},
		"probe, pg_rewind writes pg_control": {Observation{probe: true, rejoining: true, controlErr: unreadable},
			ocf.NotRunning, false},
		"probe, a rejoin and a server": {Observation{probe: true, rejoining: true, processes: alive,
			control: inState(datadir.StateInProduction)}, ocf.RunningPromoted, true},
		"probe, a rejoin and orphans": {
			Observation{probe: true, rejoining: true, processes: pg.Processes{Postmaster: 42, SingleUser: true,
				Orphans: []int{7}}, control: inState(datadir.StateCrashRecovery)}, ocf.ErrGeneric, false,
		},
		"probe, single-user by hand": {Observation{probe: true, processes: single,
			control: inState(datadir.StateCrashRecovery)}, ocf.ErrGeneric, false},
		"monitor, a rejoin recovers": {Observation{recurring: true, rejoining: true, processes: single,
			control: inState(datadir.StateCrashRecovery)}, ocf.ErrGeneric, false},

		"primary, no free connection": {Observation{queryErr: full, processes: alive,
			control: inState(datadir.StateInProduction)}, ocf.RunningPromoted, true},
		"standby, no free connection": {Observation{queryErr: full, processes: alive,
			control: inState(datadir.StateArchiveRecovery)}, ocf.Success, true},
		"pg_hba.conf keeps us out": {Observation{queryErr: serverError("28000", "no entry"), processes: alive,
			control: inState(datadir.StateInProduction)}, ocf.RunningPromoted, true},
		"primary, slow": {Observation{queryErr: slow, misses: 1, missLimit: 3, processes: alive,
			control: inState(datadir.StateInProduction)}, ocf.RunningPromoted, true},
		"primary, slow again": {Observation{queryErr: slow, misses: 2, missLimit: 3, processes: alive,
			control: inState(datadir.StateInProduction)}, ocf.RunningPromoted, true},
		"primary, slow for too long": {Observation{queryErr: slow, misses: 3, missLimit: 3, processes: alive,
			control: inState(datadir.StateInProduction)}, ocf.ErrGeneric, false},
		"postmaster stopped": {Observation{queryErr: slow, misses: 1, missLimit: 3,
			processes: pg.Processes{Postmaster: 42, Stopped: true}, control: inState(datadir.StateInProduction)},
			ocf.ErrGeneric, false},
		"still starting": {Observation{queryErr: starting, processes: alive,
			control: inState(datadir.StateArchiveRecovery)}, ocf.ErrGeneric, false},
		"a primary that recovers": {Observation{queryErr: starting, recurring: true, promoted: true, misses: 1,
			missLimit: 3, processes: alive, control: inState(datadir.StateCrashRecovery)}, ocf.RunningPromoted, true},
		"a standby that recovers": {Observation{queryErr: starting, recurring: true, misses: 2, missLimit: 3,
			processes: alive, control: inState(datadir.StateArchiveRecovery)}, ocf.Success, true},
		"recovers for too long": {Observation{queryErr: starting, recurring: true, promoted: true, misses: 3,
			missLimit: 3, processes: alive, control: inState(datadir.StateCrashRecovery)}, ocf.ErrGeneric, false},
		"alive, pg_control damaged": {Observation{queryErr: full, processes: alive,
			controlErr: datadir.ErrControlCRC}, ocf.RunningPromoted, true},
		"alive, no programs": {Observation{queryErr: full, processes: alive, installErr: noPrograms,
			standby: true}, ocf.Success, true},
		"alive, nothing can be read": {Observation{queryErr: full, processes: alive, controlErr: unreadable,
			standbyErr: fs.ErrPermission}, ocf.ErrGeneric, false},
		"a primary's data unreadable": {Observation{queryErr: full, processes: alive, controlErr: unreadable,
			standbyErr: fs.ErrPermission, recurring: true, promoted: true}, ocf.RunningPromoted, true},
		"a standby's data unreadable": {Observation{queryErr: full, processes: alive, controlErr: unreadable,
			standbyErr: fs.ErrPermission, recurring: true}, ocf.Success, true},
		"alive, damaged directory": {Observation{queryErr: full, processes: alive, controlErr: unreadable,
			standbyErr: syscall.EIO, recurring: true, promoted: true}, ocf.RunningPromoted, true},
		"nobody listens": {Observation{queryErr: syscall.ECONNREFUSED, processes: alive,
			control: inState(datadir.StateInProduction)}, ocf.RunningPromoted, true},

		"orphans of a primary": {Observation{processes: pg.Processes{Orphans: []int{7}},
			control: inState(datadir.StateInProduction)}, ocf.FailedPromoted, false},
		"orphans of a standby": {Observation{processes: pg.Processes{Orphans: []int{7}},
			control: inState(datadir.StateArchiveRecovery)}, ocf.ErrGeneric, false},
		"shared memory left": {Observation{processes: pg.Processes{SharedMemory: true},
			control: inState(datadir.StateShutDown)}, ocf.ErrGeneric, false},

		"primary shut down": {Observation{control: inState(datadir.StateShutDown)},
			ocf.NotRunning, false},
		"standby shut down": {Observation{control: inState(datadir.StateShutDownRecovery)},
			ocf.NotRunning, false},
		"base backup": {Observation{control: inState(datadir.StateInProduction),
			backupLabel: true}, ocf.NotRunning, false},
		"crashed primary": {Observation{control: inState(datadir.StateInProduction)},
			ocf.FailedPromoted, false},
		"crashed while shutting down": {Observation{control: inState(datadir.StateShuttingDown)},
			ocf.FailedPromoted, false},
		"crashed in crash recovery": {Observation{control: inState(datadir.StateCrashRecovery)},
			ocf.FailedPromoted, false},
		"crashed standby": {Observation{control: inState(datadir.StateArchiveRecovery)},
			ocf.ErrGeneric, false},
		"probe after a power loss, primary": {Observation{probe: true, control: inState(datadir.StateInProduction)},
			ocf.NotRunning, true},
		"probe after a power loss, standby": {Observation{probe: true, control: inState(datadir.StateArchiveRecovery)},
			ocf.NotRunning, true},
		"probe, orphans": {Observation{probe: true, processes: pg.Processes{Orphans: []int{7}},
			control: inState(datadir.StateInProduction)}, ocf.FailedPromoted, false},
		"pg_control damaged": {Observation{controlErr: datadir.ErrControlCRC}, ocf.ErrArgs, false},
	}
	for name, c := range cases {
		t.Run(name, func(t *testing.T) {
			got := decide(c.observation)
			assert.Equal(t, c.code, got.Code, "err: %v", got.Err)
			assert.Equal(t, c.warns, got.Warning != "", got.Warning)
			healthy := c.code == ocf.Success || c.code == ocf.RunningPromoted || c.code == ocf.NotRunning
			assert.Equal(t, healthy, got.Err == nil, "a reason with every failure, none without: %v", got.Err)
		})
	}
}

func inState(s datadir.State) datadir.ControlData { return datadir.ControlData{State: s} }

func TestJudgeNamesWhatIsLeft(t *testing.T) {
	v := decide(Observation{dataDir: "/data", processes: pg.Processes{Orphans: []int{7, 8}, SharedMemory: true}})
	assert.ErrorContains(t, v.Err, "backends 7 8, its shared memory")
	assert.ErrorContains(t, v.Err, "/data")
}

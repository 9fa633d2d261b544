package agent

import (
	"context"
	"errors"
	"io/fs"
	"syscall"
	"testing"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/stretchr/testify/assert"

	"pgsqlms/internal/agent/action"
	"pgsqlms/internal/agent/judge"
	"pgsqlms/internal/agent/reason"
	"pgsqlms/internal/command"
	"pgsqlms/internal/ocf"
	"pgsqlms/internal/pg"
)

func serverError(code, message string) error {
	return &pgconn.PgError{Severity: "FATAL", Code: code, Message: message}
}

// The decision table of monitor for an instance that did not answer.
func TestJudge(t *testing.T) {
	full := serverError("53300", "sorry, too many clients already")
	starting := serverError("57P03", "the database system is starting up")
	slow := context.DeadlineExceeded
	alive := pg.Processes{Postmaster: 42}
	unreadable := pg.ErrControlUnreadable
	noData := reason.DataDir.Because(pg.ErrVersionMissing)
	noPrograms := reason.Binaries.Because(pg.ErrBinary, "/bin")
	cases := map[string]struct {
		observation judge.Observation
		code        ocf.ExitCode
		warns       bool
	}{
		"primary, nothing answers in time":        {judge.Observation{Asked: full, Processes: alive, ControlErr: slow}, ocf.RunningPromoted, true},
		"standby, nothing answers in time":        {judge.Observation{Asked: full, Processes: alive, ControlErr: slow, Standby: true}, ocf.Success, true},
		"stopped, pg_control not read in time":    {judge.Observation{ControlErr: slow}, ocf.ErrGeneric, false},
		"stopped, pg_controldata was killed":      {judge.Observation{ControlErr: command.ErrNotRun}, ocf.ErrGeneric, false},
		"no data directory":                       {judge.Observation{ControlErr: unreadable, Obstacle: pg.ErrDataDirMissing}, ocf.NotRunning, false},
		"empty data directory":                    {judge.Observation{ControlErr: unreadable, Obstacle: noData}, ocf.ErrArgs, false},
		"probe, empty":                            {judge.Observation{Probe: true, ControlErr: unreadable, Obstacle: noData}, ocf.NotRunning, false},
		"no programs":                             {judge.Observation{ControlErr: unreadable, Obstacle: noPrograms}, ocf.ErrInstalled, false},
		"probe, no programs":                      {judge.Observation{Probe: true, ControlErr: unreadable, Obstacle: noPrograms}, ocf.NotRunning, false},
		"wrong owner":                             {judge.Observation{ControlErr: unreadable, Obstacle: reason.DataDirPerm.With()}, ocf.ErrPerm, false},
		"data directory removed under the server": {judge.Observation{Asked: slow, Processes: alive, ControlErr: unreadable, Obstacle: pg.ErrDataDirMissing}, ocf.ErrGeneric, false},

		"primary, no free connection": {judge.Observation{Asked: full, Processes: alive, Control: inState(pg.StateInProduction)}, ocf.RunningPromoted, true},
		"standby, no free connection": {judge.Observation{Asked: full, Processes: alive, Control: inState(pg.StateArchiveRecovery)}, ocf.Success, true},
		"pg_hba.conf keeps us out":    {judge.Observation{Asked: serverError("28000", "no entry"), Processes: alive, Control: inState(pg.StateInProduction)}, ocf.RunningPromoted, true},
		"primary, slow":               {judge.Observation{Asked: slow, Misses: 1, Enough: 3, Processes: alive, Control: inState(pg.StateInProduction)}, ocf.RunningPromoted, true},
		"primary, slow again":         {judge.Observation{Asked: slow, Misses: 2, Enough: 3, Processes: alive, Control: inState(pg.StateInProduction)}, ocf.RunningPromoted, true},
		"primary, slow for too long":  {judge.Observation{Asked: slow, Misses: 3, Enough: 3, Processes: alive, Control: inState(pg.StateInProduction)}, ocf.ErrGeneric, false},
		"postmaster stopped":          {judge.Observation{Asked: slow, Misses: 1, Enough: 3, Processes: pg.Processes{Postmaster: 42, Stopped: true}, Control: inState(pg.StateInProduction)}, ocf.ErrGeneric, false},
		"still starting":              {judge.Observation{Asked: starting, Processes: alive, Control: inState(pg.StateArchiveRecovery)}, ocf.ErrGeneric, false},
		"a primary that recovers":     {judge.Observation{Asked: starting, Recurring: true, Promoted: true, Misses: 1, Enough: 3, Processes: alive, Control: inState(pg.StateCrashRecovery)}, ocf.RunningPromoted, true},
		"a standby that recovers":     {judge.Observation{Asked: starting, Recurring: true, Misses: 2, Enough: 3, Processes: alive, Control: inState(pg.StateArchiveRecovery)}, ocf.Success, true},
		"recovers for too long":       {judge.Observation{Asked: starting, Recurring: true, Promoted: true, Misses: 3, Enough: 3, Processes: alive, Control: inState(pg.StateCrashRecovery)}, ocf.ErrGeneric, false},
		"alive, pg_control damaged":   {judge.Observation{Asked: full, Processes: alive, ControlErr: pg.ErrControlCRC}, ocf.RunningPromoted, true},
		"alive, no programs":          {judge.Observation{Asked: full, Processes: alive, Obstacle: noPrograms, Standby: true}, ocf.Success, true},
		"alive, nothing can be read":  {judge.Observation{Asked: full, Processes: alive, ControlErr: unreadable, StandbyErr: fs.ErrPermission}, ocf.ErrGeneric, false},
		"a primary's data taken":      {judge.Observation{Asked: full, Processes: alive, ControlErr: unreadable, StandbyErr: fs.ErrPermission, Recurring: true, Promoted: true}, ocf.RunningPromoted, true},
		"a standby's data taken":      {judge.Observation{Asked: full, Processes: alive, ControlErr: unreadable, StandbyErr: fs.ErrPermission, Recurring: true}, ocf.Success, true},
		"alive, damaged directory":    {judge.Observation{Asked: full, Processes: alive, ControlErr: unreadable, StandbyErr: syscall.EIO, Recurring: true, Promoted: true}, ocf.RunningPromoted, true},
		"nobody listens":              {judge.Observation{Asked: syscall.ECONNREFUSED, Processes: alive, Control: inState(pg.StateInProduction)}, ocf.RunningPromoted, true},

		"orphans of a primary": {judge.Observation{Processes: pg.Processes{Orphans: []int{7}}, Control: inState(pg.StateInProduction)}, ocf.FailedPromoted, false},
		"orphans of a standby": {judge.Observation{Processes: pg.Processes{Orphans: []int{7}}, Control: inState(pg.StateArchiveRecovery)}, ocf.ErrGeneric, false},
		"shared memory left":   {judge.Observation{Processes: pg.Processes{SharedMemory: true}, Control: inState(pg.StateShutDown)}, ocf.ErrGeneric, false},

		"primary shut down":                 {judge.Observation{Control: inState(pg.StateShutDown)}, ocf.NotRunning, false},
		"standby shut down":                 {judge.Observation{Control: inState(pg.StateShutDownRecovery)}, ocf.NotRunning, false},
		"base backup":                       {judge.Observation{Control: inState(pg.StateInProduction), BackupLabel: true}, ocf.NotRunning, false},
		"crashed primary":                   {judge.Observation{Control: inState(pg.StateInProduction)}, ocf.FailedPromoted, false},
		"crashed while shutting down":       {judge.Observation{Control: inState(pg.StateShuttingDown)}, ocf.FailedPromoted, false},
		"crashed in crash recovery":         {judge.Observation{Control: inState(pg.StateCrashRecovery)}, ocf.FailedPromoted, false},
		"crashed standby":                   {judge.Observation{Control: inState(pg.StateArchiveRecovery)}, ocf.ErrGeneric, false},
		"probe after a power loss, primary": {judge.Observation{Probe: true, Control: inState(pg.StateInProduction)}, ocf.NotRunning, true},
		"probe after a power loss, standby": {judge.Observation{Probe: true, Control: inState(pg.StateArchiveRecovery)}, ocf.NotRunning, true},
		"probe, orphans":                    {judge.Observation{Probe: true, Processes: pg.Processes{Orphans: []int{7}}, Control: inState(pg.StateInProduction)}, ocf.FailedPromoted, false},
		"pg_control damaged":                {judge.Observation{ControlErr: pg.ErrControlCRC}, ocf.ErrArgs, false},
	}
	for name, c := range cases {
		t.Run(name, func(t *testing.T) {
			got := judge.Decide(c.observation)
			assert.Equal(t, c.code, got.Code, "err: %v", got.Err)
			assert.Equal(t, c.warns, got.Warning != "", got.Warning)
			healthy := c.code == ocf.Success || c.code == ocf.RunningPromoted || c.code == ocf.NotRunning
			assert.Equal(t, healthy, got.Err == nil, "a reason with every failure, none without: %v", got.Err)
		})
	}
}

func inState(s pg.State) pg.ControlData { return pg.ControlData{State: s} }

func TestJudgeNamesWhatIsLeft(t *testing.T) {
	v := judge.Decide(judge.Observation{DataDir: "/data", Processes: pg.Processes{Orphans: []int{7, 8}, SharedMemory: true}})
	assert.ErrorContains(t, v.Err, "backends 7 8, its shared memory")
	assert.ErrorContains(t, v.Err, "/data")
}

func TestAtLeast(t *testing.T) {
	lowest := []int{3, 0, 10}
	for _, ok := range []string{"3.0.10", "3.0.14", "3.1.0", "3.16.1", "4.0.0"} {
		assert.True(t, action.AtLeast(ok, lowest), ok)
	}
	for _, bad := range []string{"", "3", "3.0", "3.0.9", "2.9.99", "x.y.z", "3.0.", "-3.1.1"} {
		assert.False(t, action.AtLeast(bad, lowest), bad)
	}
}

func TestRefuseTakesTheCodeOfTheCause(t *testing.T) {
	code, err := reason.Refuse(reason.Control.Because(errors.New("cause"), "/data"))
	assert.Equal(t, ocf.ErrArgs, code)
	assert.EqualError(t, err, "cause; result: global/pg_control of /data is damaged or cannot be read")
}

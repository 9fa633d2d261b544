package judge

import (
	"errors"
	"fmt"

	"pgsqlms/internal/agent/reason"
	"pgsqlms/internal/agent/server"
	"pgsqlms/internal/agent/validate"
	"pgsqlms/internal/command"
	"pgsqlms/internal/ocf"
	"pgsqlms/internal/pg"
)

// Verdict is a monitor's result.
type Verdict struct {
	Code    ocf.ExitCode
	Warning string
	Err     error
}

func refusal(e *ocf.Error) Verdict { return Verdict{Code: e.Code, Err: e} }

// decide is the decision table for an instance that cannot be asked.
func decide(s Observation) Verdict {
	switch {
	case s.processes.Postmaster != 0:
		return judgeAlive(s)
	case s.processes.Running():
		return judgeOrphans(s)
	default:
		return judgeGone(s)
	}
}

func judgeAlive(s Observation) Verdict {
	pid := s.processes.Postmaster
	switch {
	case s.processes.Stopped:
		return refusal(reason.Hung.With(pid, "it is stopped by a signal"))
	case pg.IsStartingUp(s.queryErr) && s.missed() && s.misses < s.missLimit:
		return s.recovers()
	case pg.IsStartingUp(s.queryErr):
		return refusal(reason.StillStarting.Because(s.queryErr, pid, s.waited))
	case s.missed() && s.misses >= s.missLimit:
		return refusal(reason.Hung.With(pid, fmt.Sprintf("%d monitors in a row had no answer", s.misses)))
	default:
		return roleByControl(s)
	}
}

// recovers leaves an instance the role it had, as long as it may recover by itself.
func (s Observation) recovers() Verdict {
	return Verdict{Code: s.RoleBefore(), Warning: fmt.Sprintf(
		"PostgreSQL (postmaster %d) refuses connections, %d of %d monitors in a row before it counts as failed: %v",
		s.processes.Postmaster, s.misses, s.missLimit, s.queryErr)}
}

// roleByControl takes the role from pg_control, while PostgreSQL is up and has its
// reasons not to answer the monitor: no free connection, a load it cannot cope with, a
// pg_hba.conf that keeps the agent out, a socket that is gone. None of them is mended by a
// restart but the last, and for that no client is to be cut off.
func roleByControl(s Observation) Verdict {
	switch {
	case errors.Is(s.obstacle, pg.ErrDataDirMissing):
		return refusal(reason.RoleUnknown.Because(s.queryErr, s.processes.Postmaster, "nothing that can be read"))
	case s.controlErr != nil, validate.IsNotInstalled(s.obstacle):
		return roleBySignal(s)
	case s.control.State == pg.StateInProduction:
		return Verdict{Code: ocf.RunningPromoted, Warning: s.silence("pg_control")}
	case s.control.State == pg.StateArchiveRecovery:
		return Verdict{Code: ocf.Success, Warning: s.silence("pg_control")}
	default:
		return refusal(reason.RoleUnknown.Because(s.queryErr, s.processes.Postmaster, s.control.State))
	}
}

// roleBySignal is for where pg_control cannot be read: pg_controldata is not there, or
// does not end in time, or the file is damaged. What runs needs none of that, and would
// not come back from a restart without. Nor would one whose data were given to another
// user: what is there cannot be read any more, and the server goes on with what it has open.
func roleBySignal(s Observation) Verdict {
	switch {
	case s.standbyErr != nil && s.recurring: // nothing at all can be known, and it runs
		return Verdict{Code: s.RoleBefore(), Warning: s.silence("Pacemaker")}
	case s.standbyErr != nil:
		return refusal(reason.RoleUnknown.Because(s.standbyErr, s.processes.Postmaster, "nothing that can be read"))
	case s.standby:
		return Verdict{Code: ocf.Success, Warning: s.silence("standby.signal")}
	}
	return Verdict{Code: ocf.RunningPromoted, Warning: s.silence("standby.signal")}
}

// silence is the warning that goes with a role which PostgreSQL did not tell itself.
func (s Observation) silence(source string) string {
	return fmt.Sprintf("PostgreSQL (postmaster %d) runs but did not answer the monitor, its role is taken from %s: %v",
		s.processes.Postmaster, source, s.queryErr)
}

func judgeOrphans(s Observation) Verdict {
	if s.controlErr == nil && s.control.State == pg.StateInProduction {
		return refusal(reason.OrphansPromoted.With(s.dataDir, server.DescribeProcesses(s.processes)))
	}
	return refusal(reason.Orphans.With(s.dataDir, server.DescribeProcesses(s.processes)))
}

// judgeUnreadable is for an instance that does not run and whose pg_control cannot be
// read. Without a data directory, nothing can run. A probe asks on every node, also
// where PostgreSQL or its data were never installed.
func judgeUnreadable(s Observation) Verdict {
	switch {
	case errors.Is(s.obstacle, pg.ErrDataDirMissing), s.probe && validate.IsNotInstalled(s.obstacle):
		return Verdict{Code: ocf.NotRunning}
	case pg.IsTimeout(s.controlErr), errors.Is(s.controlErr, command.ErrNotRun):
		return refusal(reason.StateUnknown.Because(s.controlErr, s.dataDir))
	case s.obstacle != nil:
		return Verdict{Code: ocf.CodeOf(s.obstacle), Err: s.obstacle}
	}
	return refusal(reason.Control.Because(s.controlErr, s.dataDir))
}

func judgeGone(s Observation) Verdict {
	if s.controlErr != nil || validate.IsNotInstalled(s.obstacle) {
		return judgeUnreadable(s)
	}
	state := s.control.State
	switch {
	case s.backupLabel, state == pg.StateShutDown, state == pg.StateShutDownRecovery:
		return Verdict{Code: ocf.NotRunning}
	case s.probe:
		return Verdict{Code: ocf.NotRunning, Warning: fmt.Sprintf(
			"nothing runs on %s, which was not shut down (pg_control says %q): a start will replay its WAL as a standby", s.dataDir, state)}
	case state == pg.StateArchiveRecovery, s.recurring && !s.promoted:
		return refusal(reason.CrashedStandby.With(s.dataDir, state))
	default:
		return refusal(reason.CrashedPrimary.With(s.dataDir, state))
	}
}

package judge

import (
	"errors"
	"fmt"

	"pgsqlms/internal/agent/reason"
	"pgsqlms/internal/agent/server"
	"pgsqlms/internal/agent/validate"
	"pgsqlms/internal/ocf"
	"pgsqlms/internal/pg/datadir"
	"pgsqlms/internal/pg/query"
	"pgsqlms/internal/sys/runner"
)

// Verdict is a monitor's result.
type Verdict struct {
	Code    ocf.ExitCode
	Warning string
	Err     error
}

func refusal(e *ocf.Error) Verdict { return Verdict{Code: e.Code, Err: e} }

// decide is the decision table for an instance that did not answer.
func decide(o Observation) Verdict {
	switch {
	case o.probesRejoin():
		return Verdict{Code: ocf.NotRunning}
	case o.processes.Postmaster != 0:
		return decideAlive(o)
	case o.processes.Running():
		return decideOrphans(o)
	default:
		return decideGone(o)
	}
}

// decideAlive decides for an instance that has a postmaster.
func decideAlive(o Observation) Verdict {
	pid := o.processes.Postmaster
	switch {
	case o.processes.Stopped:
		return refusal(reason.Hung.With(pid, "it is stopped by a signal"))
	case query.IsStartingUp(o.queryErr) && o.missed() && o.misses < o.missLimit:
		return o.recovering()
	case query.IsStartingUp(o.queryErr):
		return refusal(reason.StillStarting.Because(o.queryErr, pid, o.waited))
	case o.missed() && o.misses >= o.missLimit:
		return refusal(reason.Hung.With(pid, fmt.Sprintf("%d monitors in a row had no answer", o.misses)))
	default:
		return roleByControl(o)
	}
}

// recovering returns the verdict for an instance that may still recover by itself: it keeps its role.
func (o Observation) recovering() Verdict {
	return Verdict{Code: o.RoleBefore(), Warning: fmt.Sprintf(
		"PostgreSQL (postmaster %d) refuses connections, %d of %d monitors in a row before it counts as failed: %v",
		o.processes.Postmaster, o.misses, o.missLimit, o.queryErr)}
}

// roleByControl takes the role from pg_control when PostgreSQL is up but does not answer: it has no free connection, is
// overloaded, rejects the agent by pg_hba.conf, or has lost its socket. A restart would fix only the last, which is not
// worth disconnecting the clients.
func roleByControl(o Observation) Verdict {
	switch {
	case errors.Is(o.installErr, datadir.ErrDataDirMissing):
		return refusal(reason.RoleUnknown.Because(o.queryErr, o.processes.Postmaster, "nothing that can be read"))
	case o.controlErr != nil, validate.IsNotInstalled(o.installErr):
		return roleBySignal(o)
	case o.control.State == datadir.StateInProduction:
		return Verdict{Code: ocf.RunningPromoted, Warning: o.noAnswerWarning("pg_control")}
	case o.control.State == datadir.StateArchiveRecovery:
		return Verdict{Code: ocf.Success, Warning: o.noAnswerWarning("pg_control")}
	default:
		return refusal(reason.RoleUnknown.Because(o.queryErr, o.processes.Postmaster, o.control.State))
	}
}

// roleBySignal takes the role from standby.signal when pg_control cannot be read: pg_controldata is missing or times
// out, or the file is damaged. The running server needs neither, but would not come back from a restart. The same holds
// if the data directory was given to another user: nothing can be read any more, and the server continues with the
// files that it has open.
func roleBySignal(o Observation) Verdict {
	switch {
	case o.standbyErr != nil && o.recurring: // all that is known is that it runs
		return Verdict{Code: o.RoleBefore(), Warning: o.noAnswerWarning("Pacemaker")}
	case o.standbyErr != nil:
		return refusal(reason.RoleUnknown.Because(o.standbyErr, o.processes.Postmaster, "nothing that can be read"))
	case o.standby:
		return Verdict{Code: ocf.Success, Warning: o.noAnswerWarning("standby.signal")}
	}
	return Verdict{Code: ocf.RunningPromoted, Warning: o.noAnswerWarning("standby.signal")}
}

// noAnswerWarning returns the warning for a role that was taken from source instead of from a query.
func (o Observation) noAnswerWarning(source string) string {
	return fmt.Sprintf("PostgreSQL (postmaster %d) runs but did not answer the monitor, its role is taken from %s: %v",
		o.processes.Postmaster, source, o.queryErr)
}

// decideOrphans decides for an instance whose postmaster has left backends or shared memory behind.
func decideOrphans(o Observation) Verdict {
	if o.controlErr == nil && o.control.State == datadir.StateInProduction {
		return refusal(reason.OrphansPromoted.With(o.dataDir, server.DescribeProcesses(o.processes)))
	}
	return refusal(reason.Orphans.With(o.dataDir, server.DescribeProcesses(o.processes)))
}

// decideUnreadable decides for an instance that does not run and whose pg_control cannot be read. Nothing can run
// without a data directory. A probe runs on every node, even where PostgreSQL or its data were never installed.
func decideUnreadable(o Observation) Verdict {
	switch {
	case errors.Is(o.installErr, datadir.ErrDataDirMissing), o.probe && validate.IsNotInstalled(o.installErr):
		return Verdict{Code: ocf.NotRunning}
	case query.IsTimeout(o.controlErr), errors.Is(o.controlErr, runner.ErrNotRun):
		return refusal(reason.StateUnknown.Because(o.controlErr, o.dataDir))
	case o.installErr != nil:
		return Verdict{Code: ocf.CodeOf(o.installErr), Err: o.installErr}
	}
	return refusal(reason.Control.Because(o.controlErr, o.dataDir))
}

// decideGone decides for an instance of which no process is left.
//
// A probe after a power loss answers "not running", although pg_control says "in production". Pacemaker would otherwise
// demote and stop an instance that is not there, and keep a failed action after every fencing.
func decideGone(o Observation) Verdict {
	if o.controlErr != nil || validate.IsNotInstalled(o.installErr) {
		return decideUnreadable(o)
	}
	state := o.control.State
	switch {
	case o.backupLabel, state == datadir.StateShutDown, state == datadir.StateShutDownRecovery:
		return Verdict{Code: ocf.NotRunning}
	case o.probe:
		return Verdict{Code: ocf.NotRunning, Warning: fmt.Sprintf(
			"nothing runs on %s, which was not shut down (pg_control says %q): a start will replay its WAL as a "+
				"standby",
			o.dataDir, state)}
	case state == datadir.StateArchiveRecovery, o.recurring && !o.promoted:
		return refusal(reason.CrashedStandby.With(o.dataDir, state))
	default:
		return refusal(reason.CrashedPrimary.With(o.dataDir, state))
	}
}

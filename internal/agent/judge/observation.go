package judge

import (
	"context"
	"time"

	"pgsqlms/internal/agent/validate"
	"pgsqlms/internal/ocf"
	"pgsqlms/internal/pg"
	"pgsqlms/internal/pg/datadir"
	"pgsqlms/internal/pg/query"
)

// controlTimeout is the least time that pg_controldata gets; it reads one file of 8 kB. It must be below the second
// that the deadline leaves of the recommended monitor timeout of 10 s.
const controlTimeout = 800 * time.Millisecond

// Observation is what is known of an instance that did not answer a query.
type Observation struct {
	queryErr    error // why the connection or the query failed
	probe       bool  // Pacemaker asks whether the resource runs here at all
	recurring   bool  // a recurring monitor: the instance was up before
	promoted    bool  // the monitor is that of the promoted role
	processes   pg.Processes
	control     datadir.ControlData
	controlErr  error
	installErr  error // what is wrong with the data directory or the programs
	backupLabel bool
	rejoining   bool // a rejoin's work directory exists; only a probe looks for it
	standby     bool // standby.signal exists, which it does only on a standby
	standbyErr  error
	misses      int // consecutive monitors without an answer, including this one
	missLimit   int // the number of misses at which the instance has failed

	dataDir string
	waited  time.Duration
}

// Examine collects the facts that need no answer from PostgreSQL.
func (dc *Decider) Examine(queryErr error, found pg.Processes) Observation {
	o := Observation{
		queryErr: queryErr, probe: dc.Req.Probe() && dc.Req.Node() != "",
		recurring: dc.Req.Recurring(), promoted: dc.Req.RolePromoted(),
		dataDir: dc.Conf.DataDir, waited: dc.Req.Timeout, processes: found,
	}
	o.installErr = dc.Validator.CheckInstallation()
	if !validate.IsNotInstalled(o.installErr) {
		o.control, o.controlErr = dc.readControl(o.processes.Postmaster != 0)
	}
	o.standby, o.standbyErr = dc.Validator.StandbySignal()
	o.backupLabel, _ = dc.DB.BackupLabel() // if it cannot be read, pg_control decides
	if o.probe {
		work, err := dc.DB.UnfinishedRejoin()
		o.rejoining = err == nil && work != ""
	}
	return o
}

// readControl reads pg_control. While PostgreSQL is up, the timeout is short, because standby.signal shows the role,
// too. Otherwise it gets the rest of the action's time.
func (dc *Decider) readControl(up bool) (datadir.ControlData, error) {
	wait := controlTimeout
	if !up {
		wait = max(wait, time.Until(dc.Req.Deadline))
	}
	ctx, cancel := context.WithTimeout(context.Background(), wait)
	defer cancel()
	return dc.DB.Control(ctx)
}

// missed reports whether the postmaster runs and the query timed out, or was refused by a server that was up before.
// Such a server is recovering from a backend's crash (restart_after_crash), and a restart by Pacemaker would make it
// begin again.
func (o Observation) missed() bool {
	return o.runs() && (query.IsTimeout(o.queryErr) || o.recurring && query.IsStartingUp(o.queryErr))
}

// probesRejoin reports whether a probe has found the data of a rejoin, and no server but its crash recovery. That is
// not the instance: it accepts no connections, and the rejoin's work directory keeps the agent from starting the data.
//
// If the probe reported that server, Pacemaker would stop the recovery. A stop still ends it. If the probe reported a
// damaged pg_control, which pg_rewind empties before it writes it, Pacemaker would ban the node.
func (o Observation) probesRejoin() bool {
	onlyRecovery := o.processes.SingleUser && len(o.processes.Orphans) == 0
	return o.probe && o.rejoining && (onlyRecovery || !o.processes.Running())
}

// runs reports whether there is a postmaster that is not stopped by a signal.
func (o Observation) runs() bool { return o.processes.Postmaster != 0 && !o.processes.Stopped }

// HasPostmaster reports whether a postmaster was found.
func (o Observation) HasPostmaster() bool { return o.processes.Postmaster != 0 }

// IsStartingUp reports whether the postmaster runs and does not accept connections yet.
func (o Observation) IsStartingUp() bool { return query.IsStartingUp(o.queryErr) && o.runs() }

// SegmentSize returns the size of a WAL segment, or zero if pg_control was not read.
func (o Observation) SegmentSize() uint64 { return o.control.Segment }

// RoleBefore returns the exit code for the role that Pacemaker expects of this recurring monitor.
func (o Observation) RoleBefore() ocf.ExitCode {
	if o.promoted {
		return ocf.RunningPromoted
	}
	return ocf.Success
}

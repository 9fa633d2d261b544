package judge

import (
	"context"
	"time"

	"pgsqlms/internal/agent/validate"
	"pgsqlms/internal/ocf"
	"pgsqlms/internal/pg"
)

// examineWait is what pg_controldata, which reads one file of 8 kB, gets at least. It
// is below the tenth of the recommended 10 s that Deadline leaves.
const examineWait = 800 * time.Millisecond

// Observation is what can be seen of an instance that did not answer by SQL.
type Observation struct {
	queryErr    error // what became of the connection or the query
	probe       bool  // the cluster asks whether anything runs here at all
	recurring   bool  // what runs here has been found up before
	promoted    bool  // and has been promoted
	processes   pg.Processes
	control     pg.ControlData
	controlErr  error
	obstacle    error // a refusal: what is wrong with the data directory or the programs
	backupLabel bool
	standby     bool // standby.signal is there, as in a standby and in nothing else
	standbyErr  error
	misses      int // monitors in a row without an answer, this one included
	missLimit   int // of them, for one that has failed

	dataDir string
	waited  time.Duration
}

// Examine looks at everything that needs no answer from PostgreSQL.
func (jd *Judge) Examine(asked error, found pg.Processes) Observation {
	s := Observation{
		queryErr: asked, probe: jd.req.Probe() && jd.req.Node() != "",
		recurring: jd.req.Recurring(), promoted: jd.req.RolePromoted(),
		dataDir: jd.conf.DataDir, waited: jd.req.Timeout, processes: found,
	}
	s.obstacle = jd.validator.CheckInstallation()
	if !validate.IsNotInstalled(s.obstacle) {
		s.control, s.controlErr = jd.control(s.processes.Postmaster != 0)
	}
	s.standby, s.standbyErr = jd.validator.StandbySignal()
	s.backupLabel, _ = jd.db.BackupLabel() // without one, pg_control speaks
	return s
}

// control reads pg_control. While PostgreSQL is up there is another way to learn its
// role; otherwise it gets what is left of the action's time.
func (jd *Judge) control(up bool) (pg.ControlData, error) {
	wait := examineWait
	if !up {
		wait = max(wait, time.Until(jd.req.Deadline))
	}
	ctx, cancel := context.WithTimeout(context.Background(), wait)
	defer cancel()
	return jd.db.Control(ctx)
}

// missed says whether PostgreSQL is up and let the question run into its bound, or
// refuses it although it was up before: it recovers by itself from the crash of one of its processes
// (restart_after_crash). Ended and started by Pacemaker, it would begin with that anew.
func (s Observation) missed() bool {
	return s.runs() && (pg.IsTimeout(s.queryErr) || s.recurring && pg.IsStartingUp(s.queryErr))
}

// runs says whether there is a postmaster that is not stopped by a signal.
func (s Observation) runs() bool { return s.processes.Postmaster != 0 && !s.processes.Stopped }

// HasPostmaster reports whether a postmaster was found.
func (s Observation) HasPostmaster() bool { return s.processes.Postmaster != 0 }

// IsStartingUp reports whether the postmaster runs and does not accept connections yet.
func (s Observation) IsStartingUp() bool { return pg.IsStartingUp(s.queryErr) && s.runs() }

// SegmentSize returns the size of a WAL segment, or zero if pg_control was not read.
func (s Observation) SegmentSize() uint64 { return s.control.Segment }

// RoleBefore is what a recurring monitor has found, as Pacemaker repeats it.
func (s Observation) RoleBefore() ocf.ExitCode {
	if s.promoted {
		return ocf.RunningPromoted
	}
	return ocf.Success
}

package judge

import (
	"context"
	"time"

	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/agent/validate"
	"pgsqlms/internal/pg"
)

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

// examineWait is what pg_controldata, which reads one file of 8 kB, gets at least. It
// is below the tenth of the recommended 10 s that Deadline leaves.
const examineWait = 800 * time.Millisecond

// Decide returns the monitor's result for an observation, and counts a missed answer. A monitor calls it once.
func (jd *Judge) Decide(s Observation) Verdict {
	if s.missed() {
		s.misses, s.missLimit = jd.CountMiss(), timing.Hangs.MonitorsAt(jd.req.UnansweredInterval())
	}
	return decide(s)
}
